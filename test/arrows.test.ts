/** Checks that imports go one way: a folder of `lib/` imports only from itself and from those before it. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

/** First come the tools, `lib/*.ts`. */
const ROOMS = [
  'tools',
  'model',
  'system',
  'inventory',
  'pve',
  'fence',
  'shell',
  'state',
  'decide',
  'observe',
  'act',
  'tell',
  'install',
  'cli',
  'features',
];
/** Two folders have an order inside: their folders and files, each of which may import from those before it. */
const FLOORS = {
  decide:
    'gate copies case canaries nodes proof limits brakes calm backups health source lock elsewhere rehearsal in-place ' +
    'alone-again target drill standby failover-gates gates failover reuse restart-order needs unasked leftovers recovery decide ' +
    'brake-begin plan view-problems copy-proofs several node-down times doctor',
  // The parts that a failover needs come first, so it reaches no file of a test, a standby or a rehearsal.
  act: 'operation backup fence copy original failover run drill standby rehearsal check-and-failover exit-code',
};
/**
 * The lab is a program of its own: it must not know the code whose errors it has to show. It shares the tools, and the form of
 * orders to a root shell.
 */
const LAB_SHARES = 'lib/model/runtime.ts';

const SOURCES = readdirSync('lib', { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => join('lib', file));

function roomOf(file: string): string {
  const [, room = '', inner] = file.split('/');
  return inner === undefined ? 'tools' : room;
}

/** The files of `lib/` that a file imports, types included. */
function importsOf(file: string): string[] {
  const text = readFileSync(file, 'utf8');
  return [...text.matchAll(/(?:from|import)\s*\(?\s*'(\.{1,2}\/[^']+)'/g)].map(([, path = '']) =>
    join(dirname(file), path),
  );
}

test('a room of lib/ imports only from itself and from those before it', () => {
  const known = new Set([...ROOMS, 'lab']);
  assert.deepEqual(
    SOURCES.filter((file) => !known.has(roomOf(file))),
    [],
    'a new room has to be given its place in ROOMS',
  );
  const wrong = SOURCES.flatMap((file) => {
    const room = roomOf(file);
    if (room === 'lab') return [];
    return importsOf(file)
      .filter(
        (target) =>
          !target.startsWith('lib/') ||
          !(ROOMS.indexOf(roomOf(target)) <= ROOMS.indexOf(room)) ||
          roomOf(target) === 'lab',
      )
      .map((target) => `${file} imports ${target}`);
  });
  assert.deepEqual(wrong, []);
});

for (const [room, order] of Object.entries(FLOORS))
  test(`a folder of lib/${room}/ imports only from itself and from those before it`, () => {
    const floors = order.split(' ');
    const floorOf = (file: string): string => file.split('/')[2]?.replace(/\.ts$/, '') ?? '';
    const files = SOURCES.filter((file) => roomOf(file) === room);
    assert.deepEqual(
      [...new Set(files.map(floorOf))].toSorted(),
      floors.toSorted(),
      'what is new has to be given its place in FLOORS, what is gone taken out',
    );
    const wrong = files.flatMap((file) =>
      importsOf(file)
        .filter((target) => roomOf(target) === room)
        .filter((target) => floors.indexOf(floorOf(target)) > floors.indexOf(floorOf(file)))
        .map((target) => `${file} imports ${target}`),
    );
    assert.deepEqual(wrong, []);
  });

test('the lab imports only the tools and the words that it shares', () => {
  const wrong = SOURCES.filter((file) => roomOf(file) === 'lab' && !file.startsWith('lib/lab/cli/')).flatMap(
    (file) =>
      importsOf(file)
        .filter((target) => !['lab', 'tools'].includes(roomOf(target)) && target !== LAB_SHARES)
        .map((target) => `${file} imports ${target}`),
  );
  assert.deepEqual(wrong, []);
});
