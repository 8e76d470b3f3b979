import assert from 'node:assert/strict';
import { test } from 'node:test';
import { correctFutureTimes } from '../../../../lib/decide/nodes/future-times.ts';
import { recordSignOfLife } from '../../../../lib/decide/nodes/unreachable-since.ts';
import { emptyGuestState, emptyState } from '../../../../lib/model/state/empty-state.ts';
import type { State } from '../../../../lib/model/state/state.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../lib/util/units.ts';

const NOW = 100 * HOUR_MS;
const AHEAD = NOW + HOUR_MS;
const NODE = 'home/pve1';

function writtenAhead(): State {
  return {
    ...emptyState(),
    runners: { a: AHEAD },
    lastSeenOnline: { [NODE]: AHEAD, 'home/pve2': NOW - HOUR_MS },
    poweredOnAt: { [NODE]: AHEAD - MINUTE_MS },
    containers: { web: { ...emptyGuestState(), onbootOff: { [`${NODE}/101`]: AHEAD - 10 * MINUTE_MS } } },
  };
}

test('future events keep their order, and an outdated reading of onboot its age', () => {
  const state = writtenAhead();
  correctFutureTimes(state, 'a', [], NOW);
  const seenAt = state.lastSeenOnline[NODE] ?? NaN;
  assert.ok((state.poweredOnAt?.[NODE] ?? NaN) < seenAt && seenAt < NOW);
  assert.equal(state.lastSeenOnline['home/pve2'], NOW - HOUR_MS);
  assert.equal(state.containers['web']?.onbootOff[`${NODE}/101`], seenAt - 10 * MINUTE_MS);
});

test('a host whose clock stays behind leaves the later confirmations of another one alone', () => {
  const state = writtenAhead();
  correctFutureTimes(state, 'b', [], NOW);
  assert.deepEqual(state, writtenAhead());
  correctFutureTimes(state, 'b', [NODE], NOW);
  assert.ok((state.lastSeenOnline[NODE] ?? NaN) < NOW);
  state.fenceConfirmed[NODE] = { at: AHEAD + MINUTE_MS, by: 'anna' };
  const corrected = structuredClone(state);
  correctFutureTimes(state, 'b', [NODE], NOW + MINUTE_MS);
  assert.deepEqual(state, corrected);
});

test('a sign of life ends a confirmation that another host has dated ahead', () => {
  const state = { ...emptyState(), fenceConfirmed: { [NODE]: { at: AHEAD, by: 'anna' } } };
  recordSignOfLife(state, { cluster: 'home', node: 'pve1' }, { at: NOW, now: NOW, isLate: false });
  assert.deepEqual(state.fenceConfirmed, {});
});
