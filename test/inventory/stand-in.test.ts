/**
 * Tests the substitute inventory while files are broken: only containers stay protected about which the files say the same as
 * the last valid ones.
 */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { readInventoryDirectory } from '../../lib/inventory/files.ts';
import { loadInventory } from '../../lib/inventory/load.ts';
import { lastValidSnapshot, buildFallbackInventory } from '../../lib/inventory/fallback.ts';
import { storeInventory, readStoredInventory } from '../../lib/state/last-valid.ts';
import type { Inventory } from '../../lib/model/inventory/inventory.ts';
import { container, folder, HEAD } from './folder.ts';

const FENCE = (node: string, port: number): string =>
  `  ${node}: { fence: [{ shelly: { host: 10.0.0.${port}, gen: 2 } }, manual] }\n`;
const HOME = `${HEAD}nodes:\n${FENCE('pve1', 91)}${FENCE('pve2', 92)}hooks: { before: [hooks/tell] }
containers:
${container('web', 101, '    cleanup: 7d\n')}${container('db', 102)}`;
const MORE = `cluster: home\ncontainers:\n${container('wiki', 103)}`;
const FILES = { 'home.yaml': HOME, 'more.yaml': MORE, 'hooks/tell': '#!/bin/sh\n' };

type Files = Readonly<Record<string, string | null>>;

/** The inventory after a valid one was changed; null removes a file. All copies are on pve1. */
function after(t: TestContext, changes: Files, before: Record<string, string> = FILES): Inventory {
  const dir = folder(t, before);
  const remembered = lastValidSnapshot(readInventoryDirectory(dir), loadInventory(dir));
  const state = folder(t, {});
  storeInventory(state, {
    stamp: '',
    dir,
    files: [...remembered.files],
    programs: { ...remembered.programs },
  });
  for (const [name, text] of Object.entries(changes)) {
    mkdirSync(join(dir, 'hooks'), { recursive: true });
    if (text === null) rmSync(join(dir, name));
    else writeFileSync(join(dir, name), text);
  }
  assert.throws(() => loadInventory(dir), 'it should be broken');
  const placesOf = (): { cluster: string; node: string }[] => [{ cluster: 'home', node: 'pve1' }];
  assert.equal(readStoredInventory(state, state), null, 'that of another folder');
  const kept = readStoredInventory(state, dir);
  assert.ok(kept);
  return buildFallbackInventory({ folder: readInventoryDirectory(dir), before: kept, env: {}, placesOf });
}

/** Sums an inventory up: `web, db; only watched: wiki`. */
function summary({ guests, standIn: broken }: Inventory): string {
  const held = Object.keys(broken?.held ?? {});
  const names = Object.keys(guests).filter((name) => !held.includes(name));
  return `${names.join(' ')} | ${held.join(' ')}`;
}

const TYPO = `cluster: home\ncontainers:\n  new: { vmid: 110, nodes: [pve2] }\n`;

const CASES: readonly (readonly [name: string, changes: Files, goesOn: string])[] = [
  ['one unfinished container beside the others', { 'new.yaml': TYPO }, 'web db wiki | '],
  [
    'a new one that is well is watched',
    { 'new.yaml': `${TYPO}${container('blog', 111)}` },
    'web db wiki | blog',
  ],
  [
    'a new one with the vmid of another is not',
    { 'new.yaml': `cluster: home\ncontainers:\n${container('blog', 101)}` },
    'web db wiki | ',
  ],
  ['a typo in one entry', { 'home.yaml': HOME.replace('cleanup', 'cleanp') }, 'db wiki | web'],
  [
    'a typo in what all inherit',
    { 'home.yaml': HOME.replace('storage: nas', 'storge: nas') },
    ' | web db wiki',
  ],
  ['a bracket is missing', { 'home.yaml': HOME.replace('nodes: [pve2]', 'nodes: [pve2') }, ' | web db wiki'],
  ['a bracket is missing in the other file', { 'more.yaml': `${MORE}    nodes: [pve2\n` }, 'web db | wiki'],
  ['a file that was cut to nothing', { 'more.yaml': '' }, 'web db | wiki'],
  ['a copy of a file', { 'home (copy).yaml': HOME }, 'web db wiki | '],
  [
    'a copy in which one was changed',
    { 'home (copy).yaml': HOME.replace('vmid: 102', 'vmid: 104') },
    'web wiki | db',
  ],
  ['an entry that is given twice', { 'home.yaml': `${HOME}${container('db', 104)}` }, 'web wiki | db'],
  [
    'one was taken out, and another is wrong',
    { 'home.yaml': HOME.replace(container('db', 102), ''), 'new.yaml': TYPO },
    'web wiki | ',
  ],
  [
    'one was taken out, or is in the file that can not be read',
    { 'home.yaml': HOME.replace(container('db', 102), ''), 'more.yaml': '{' },
    'web | db wiki',
  ],
  [
    'the API is elsewhere',
    { 'home.yaml': HOME.replace('10.0.0.11', '10.0.0.14'), 'new.yaml': TYPO },
    ' | web db wiki',
  ],
  [
    'the fence of their node',
    { 'home.yaml': HOME.replace('10.0.0.91', '10.0.0.93'), 'new.yaml': TYPO },
    ' | web db wiki',
  ],
  [
    'the fence of another node',
    { 'home.yaml': HOME.replace('10.0.0.92', '10.0.0.93'), 'new.yaml': TYPO },
    'web db wiki | ',
  ],
  [
    'another program under the same name',
    { 'hooks/tell': '#!/bin/sh\nrm -rf /\n', 'new.yaml': TYPO },
    ' | web db wiki',
  ],
  ['a program is gone', { 'hooks/tell': null }, ' | web db wiki'],
];

for (const [name, changes, goesOn] of CASES)
  test(name, (t) => {
    assert.equal(summary(after(t, changes)), goesOn);
  });

test('nothing is tidied up, no vote is lowered, and people are told as before', (t) => {
  const votes = HOME.replace('nodes:\n', 'shell: local\nlowerVotes: after-fence\nnodes:\n');
  const notify = 'notify: { to: [ntfy: "https://ntfy.example.org/home"] }\n';
  const before = { ...FILES, 'home.yaml': votes, 'notify.yaml': notify };
  const { clusters, guests, notify: told } = after(t, { 'notify.yaml': '{' }, before);
  assert.equal(clusters['home']?.lowerVotes, undefined);
  assert.equal(guests['web']?.cleanupMs, null);
  assert.equal(told.to.length, 1);
});

test('what has changed is watched as it is written now, if that is well', (t) => {
  const moved = HOME.replace(container('db', 102), container('db', 102).replace('10.0.0.53', '10.0.0.54'));
  const { guests, standIn: broken } = after(t, { 'home.yaml': moved, 'new.yaml': TYPO });
  assert.deepEqual(Object.keys(broken?.held ?? {}), ['db']);
  assert.equal(guests['db']?.checks[0]?.label, 'ping 10.0.0.54');
  assert.match(broken?.why ?? '', /new\.yaml:3:3: containers\.new\.checks: is missing → /);
});

test('what is remembered holds no comment', (t) => {
  const dir = folder(t, { ...FILES, 'more.yaml': `# the password is hunter2\n${MORE}` });
  assert.doesNotMatch(
    JSON.stringify(lastValidSnapshot(readInventoryDirectory(dir), loadInventory(dir))),
    /hunter2/,
  );
});
