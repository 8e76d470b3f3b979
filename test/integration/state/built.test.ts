/**
 * Tests how the built command reads its state directory: after an edit, after an earlier release, and during an
 * upgrade.
 */

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { tokenSecret } from '../../secrets.ts';
import { haveTerminal, talk } from '../../support/e2e/pty.ts';
import { assertRefused, COMMAND, proxwarden } from '../../support/e2e/stage.ts';
import { scratch } from './children.ts';

const root = scratch();

/** The exit code of `status --watch` if its program is removed and the state is replaced while it runs. */
async function codeOverUpgrade(flags: readonly string[], state: string): Promise<number | null> {
  const dist = join(root, 'dist');
  cpSync(dirname(COMMAND), dist, { recursive: true });
  const upgrade = (): void => {
    rmSync(dist, { recursive: true });
    writeFileSync(`${state}.new`, readFileSync(state, 'utf8').replace('new disks', 'an upgrade'));
    renameSync(`${state}.new`, state);
  };
  const answers = [
    [/new disks/, upgrade],
    [/an upgrade/, 'q'],
  ] as const;
  return (
    await talk(['status', '--watch', ...flags], answers, { cwd: root, bin: join(dist, 'proxwarden.js') })
  ).code;
}

test('the built command validates a manually edited state, and keeps a valid one', async () => {
  const [inventory, state] = [join(root, 'inventory'), join(root, 'state')];
  mkdirSync(inventory, { mode: 0o700 });
  writeFileSync(join(inventory, 'token'), `proxwarden@pve!test=${tokenSecret()}\n`, { mode: 0o600 });
  writeFileSync(
    join(inventory, 'home.yaml'),
    `cluster: home
api: { endpoints: ['https://127.0.0.1:1'], token: file:token }
nodes: { pve1: { fence: [manual] } }
defaults: { backup: { storage: nas }, failover: { auto: false, restoreStorage: local } }
containers: { web: { vmid: 101, nodes: [pve2], checks: [tcp: '127.0.0.1:1'] } }
`,
  );
  const run = (...words: string[]) => proxwarden([...words, '--inventory', inventory, '--state', state]);
  const paused = await run('pause', '--reason', 'new disks');
  assert.equal(paused.code, 0, paused.stderr);
  // The first run also reads the inventory, and caches it.
  assert.match((await run('status')).stdout, /web/);
  const file = join(state, 'state.json');
  // Earlier releases ended each file with a digest, and cached certificates.
  const text = readFileSync(file, 'utf8').replace(/\n\}\n$/, `,\n  "checked": "${'0'.repeat(64)}"\n}\n`);
  assert.match(text, /"checked"/);
  writeFileSync(file, text);
  writeFileSync(join(state, 'certificates.json'), 'left over');
  if (haveTerminal)
    assert.equal(await codeOverUpgrade(['--inventory', inventory, '--state', state], file), 0);
  writeFileSync(file, text.replace('new disks', 'old disks'));
  assert.match((await run('status', '--json')).stdout, /"reason": "old disks"/);
  writeFileSync(file, text.replace('"reason": "new disks"', '"reason": 5'));
  assertRefused(await run('status'), 1, /state file .*state\.json is corrupt \(paused\.reason: /);
  writeFileSync(file, text);
  assert.equal((await run('unpause')).code, 0);
  assert.doesNotMatch(readFileSync(file, 'utf8'), /"checked"/);
});
