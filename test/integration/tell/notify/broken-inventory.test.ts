/** Tests several ProxWarden hosts that share a state but have separate inventory files. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { State } from '../../../../lib/model/state/state.ts';
import { mergeAcrossHosts, withdrawnAlert } from '../../../../lib/tell/notify/conditions/broken-inventory.ts';
import { reconcileAlerts } from '../../../../lib/tell/notify/ledger/reconcile-alerts.ts';

const MINUTE_MS = 60_000;

/** Simulates runs a minute apart on these hosts, each with the error in its inventory, or null. Returns the notifications. */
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

test('an invalid inventory is reported once, and resolved once', () => {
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

test('a different error is reported at once, without resolving the first', () => {
  assert.deepEqual(
    toldBy([
      ['a', 'x'],
      ['a', 'y'],
      ['a', null],
    ]),
    ['0 x', '1 y', '2 over'],
  );
});

test('a valid inventory on one host does not resolve the error on another', () => {
  const both = [
    ['a', null],
    ['b', 'x'],
  ] as const;
  assert.deepEqual(toldBy([...both, ...both, ...both, ['b', null], ['a', null]]), ['1 x', '6 over']);
});

test('the same error on all hosts is reported once', () => {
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

test('a host whose name changes with each run counts as one host', () => {
  const quiet = Array.from({ length: 20 }, (_, nth) => [`well-${nth}`, null] as const);
  const told = toldBy([['one', 'x'], ['two', 'x'], ['three', 'x'], ...quiet]);
  assert.equal(told.length, 2);
  assert.match(told[1] ?? '', /over$/);
});
