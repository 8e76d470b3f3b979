/** Tests several runners that share a state, while each has inventory files of its own. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mergeAcrossHosts, withdrawnAlert } from '../../../lib/tell/notify/broken-inventory.ts';
import { reconcileAlerts } from '../../../lib/tell/notify/notices.ts';
import type { State } from '../../../lib/model/state/state.ts';

const MINUTE_MS = 60_000;

/** Makes runs one after the other on these hosts, a minute apart, each with the error in its files, or null. Returns the messages. */
function toldBy(runs: readonly (readonly [host: string, wrong: string | null])[]): string[] {
  let needs: State['needs'] = {};
  const runners: Record<string, number> = {};
  return runs.flatMap(([host, wrong], minute) => {
    const now = (minute + 1) * MINUTE_MS;
    runners[host] = now;
    const found = wrong === null ? [] : [withdrawnAlert(host, wrong)];
    const seen = mergeAcrossHosts({ needs, runners }, found, { host, now });
    const folded = reconcileAlerts(seen.known, seen.needs, { now, repeatMs: null, unsettled: new Set() });
    needs = { ...seen.others, ...folded.ledger };
    return folded.notices.map(
      ({ title, text }) => `${minute} ${title.startsWith('Resolved: ') ? 'over' : text.split('.')[0]}`,
    );
  });
}

test('one that is broken is told once, and its end once', () => {
  assert.deepEqual(
    toldBy([
      ['a', 'x'],
      ['a', 'x'],
      ['a', null],
      ['a', null],
    ]),
    ['0 x', '2 over'],
  );
});

test('another trouble is told at once, and the first is not called over', () => {
  assert.deepEqual(
    toldBy([
      ['a', 'x'],
      ['a', 'y'],
      ['a', null],
    ]),
    ['0 x', '1 y', '2 over'],
  );
});

test('what is wrong on one machine is not over because another one is well', () => {
  const both = [
    ['a', null],
    ['b', 'x'],
  ] as const;
  assert.deepEqual(toldBy([...both, ...both, ...both, ['b', null], ['a', null]]), ['1 x', '6 over']);
});

test('the same trouble on all machines is told once', () => {
  assert.deepEqual(
    toldBy([
      ['a', 'x'],
      ['b', 'x'],
      ['a', 'x'],
      ['b', 'x'],
    ]),
    ['0 x'],
  );
});

test('a machine with another name each time is one', () => {
  const quiet = Array.from({ length: 20 }, (_, nth) => [`well-${nth}`, null] as const);
  const told = toldBy([['one', 'x'], ['two', 'x'], ['three', 'x'], ...quiet]);
  assert.equal(told.length, 2);
  assert.match(told[1] ?? '', /over$/);
});
