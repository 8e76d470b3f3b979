import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextToRestore } from '../../../../lib/decide/backups/chunk-search.ts';

/** The positions that a failover restores, if the newest `damaged` of `count` snapshots are bad. */
function restores(count: number, damaged: number): number[] {
  const all = Array.from({ length: count }, (_, position) => ({ volid: `pbs:backup/${position}`, position }));
  const tried = [0];
  let search: { failures: number; bad: number; good?: string } = { failures: 1, bad: 0 };
  for (;;) {
    const next = nextToRestore(all.slice(search.bad + 1), search);
    if (next === undefined || next.position === tried.at(-1)) return tried;
    tried.push(next.position);
    search =
      next.position < damaged
        ? { ...search, failures: search.failures + 1, bad: next.position }
        : { ...search, good: next.volid };
  }
}

test('the search tries the next snapshot, then skips 1, 2, 4 … and searches back', () => {
  assert.deepEqual(restores(300, 1), [0, 1]);
  assert.deepEqual(restores(300, 12), [0, 1, 3, 6, 11, 20, 16, 14, 13, 12]);
});

test('the search ends at the newest intact snapshot, after at most 20 restores out of 300', () => {
  for (let damaged = 1; damaged < 300; damaged += 1) {
    const tried = restores(300, damaged);
    assert.equal(tried.at(-1), damaged);
    assert.ok(tried.length <= 20, `${damaged} damaged: ${tried.join(' ')}`);
  }
});

test('if all are damaged, the search ends with the oldest', () => {
  assert.deepEqual(restores(10, 10), [0, 1, 3, 6, 9]);
});
