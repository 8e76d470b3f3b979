import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMark, withMark, type WitnessMark } from '../../../lib/model/copies/witness-mark.ts';

const AT = Date.parse('2026-11-22T12:03:08Z');
const COPY = { cluster: 'home', node: 'pve-2', vmid: 1_000_101, epoch: 1, since: AT };
const MARKS: WitnessMark[] = [
  { kind: 'replaced', copy: { ...COPY, operation: 'op-20261122T120300-0a1b' } },
  { kind: 'booted', cluster: 'pve1', at: AT },
];

for (const notes of ['', 'web', 'web [old]\r\nsecond line\n', '\nsecond line', '$& and $1'])
  test(`a mark is in the first line, replaces another, and leaves ${JSON.stringify(notes)} as it was`, () => {
    let marked = notes;
    for (const mark of MARKS) {
      marked = withMark(marked, mark);
      assert.deepEqual(parseMark(marked.split('\n')[0] ?? ''), mark);
      assert.equal(withMark(marked, null), notes);
    }
  });

test('a damaged mark counts as none', () => {
  const notes = withMark('web', MARKS[0] ?? null);
  for (const damaged of [
    notes.slice(0, -1),
    notes.replace('-11-', '-13-'),
    notes.replace('epoch 1', 'epoch'),
  ])
    assert.equal(parseMark(damaged), null);
});
