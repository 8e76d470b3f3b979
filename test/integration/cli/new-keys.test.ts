import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import { ciNotes, mayWriteNewKey } from '../../../lib/features/setup/cli/init/new-keys.ts';
import { openState } from '../../../lib/state/store.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

const on = (version: string): object => ({ pve2: { polledAt: 1, version, hasCurrentHold: true } });
const releases = on('0.3.0');

for (const { name, stored = {}, hasRemote = false, may, said } of [
  { name: 'only this host has polled', stored: { runners: { [hostname()]: 1 } }, may: true, said: /^$/ },
  { name: 'the other is upgraded', stored: { runners: { pve2: 1 }, releases }, may: true, said: /^$/ },
  { name: 'the other is older', stored: { runners: { pve2: 1 } }, may: false, said: /on pve2 may be older/ },
  {
    name: 'the other is newer',
    stored: { runners: { pve2: 1 }, releases: on('0.10.0') },
    may: true,
    said: /^$/,
  },
  {
    name: 'the other is one release behind',
    stored: { runners: { pve2: 1 }, releases: on('0.2.0') },
    may: false,
    said: /older than 0\.3\.0/,
  },
  { name: 'the other was downgraded', stored: { runners: { pve2: 2 }, releases }, may: false, said: /pve2/ },
  { name: 'the inventory is in git', hasRemote: true, may: true, said: /also in CI/ },
])
  test(`a new inventory key, when ${name}`, async (t) => {
    const [dir, runtime] = [tempFolder(t), systemRuntime()];
    await openState(dir, runtime).update((state) => void Object.assign(state, stored));
    for (const words of hasRemote ? ['init -q', 'remote add origin https://git.invalid/home.git'] : [])
      execFileSync('git', words.split(' '), { cwd: dir });
    const lines: string[] = [];
    const log = (line: string): void => void lines.push(line);
    assert.equal(
      mayWriteNewKey('backup.copy', {}, { dir, stateDir: dir, invocation: { runtime }, log }),
      may,
    );
    assert.match(lines.join(''), said);
  });

test('a new repository is told which keys need an upgrade in CI', () => {
  const to = [{ name: 'proxmox', topics: [], via: { kind: 'proxmox' } }] as const;
  assert.deepEqual(ciNotes({ to: [], repeatMs: null }), []);
  assert.match(
    ciNotes({ to, repeatMs: null, showInProxmox: true }).join(),
    /`proxmox`.*showInProxmox.*in CI/,
  );
});
