import assert from 'node:assert/strict';
import { test } from 'node:test';
import { homeTarget, type HomeTarget } from '../../../../lib/decide/placement/home-target.ts';
import type { PlacementInput } from '../../../../lib/decide/placement/placement-input.ts';
import { choosePlacement } from '../../../../lib/decide/placement/placement.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import type { State } from '../../../../lib/model/state/state.ts';
import {
  at,
  backupOf,
  configOf,
  containerOf,
  GIB,
  HOUR,
  MINUTE,
  NOW,
} from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const HOME = { cluster: 'home', node: 'pve1' };
const DAY = 24 * HOUR;

interface Given {
  readonly returned?: State['returned'];
  readonly movedAt?: number;
  readonly sourceAlive?: boolean;
  readonly asked?: boolean;
}

function barOf({ returned, movedAt, sourceAlive = false, asked = false }: Given): HomeTarget['bar'] {
  const record = { ...emptyGuestState(), autoFailovers: movedAt === undefined ? [] : [movedAt] };
  const state = returned === undefined ? {} : { returned };
  return homeTarget(HOME, { guest: containerOf(), record, state, now: NOW, sourceAlive, asked }).bar;
}

/** The node recovered this long ago; `outage`: after an unplanned failure. */
const back = (ago: number, outage = ago): State['returned'] => ({
  'home/pve1': { at: NOW - ago, outageAt: NOW - outage },
});

const rows: readonly (readonly [string, Given, RegExp | null])[] = [
  ['allows a home node that has not been down', {}, null],
  [
    'from a failed node: not in the first five minutes after the home node’s return',
    { returned: back(4 * MINUTE) },
    /for 4 min/,
  ],
  ['from a failed node: allowed after five minutes', { returned: back(5 * MINUTE) }, null],
  ['a manual request does not wait', { returned: back(MINUTE), asked: true }, null],
  [
    'from an online node: not on the day of an outage',
    { returned: back(23 * HOUR), sourceAlive: true },
    /outage/,
  ],
  ['from an online node: allowed after a day', { returned: back(DAY), sourceAlive: true }, null],
  [
    'from an online node: a planned reboot is not an outage',
    { returned: back(HOUR, 2 * DAY), sourceAlive: true },
    null,
  ],
  [
    'from an online node: not if the guest was moved today',
    { movedAt: NOW - HOUR, sourceAlive: true },
    /1 h ago/,
  ],
  ['from a failed node: allowed even if the guest was moved today', { movedAt: NOW - HOUR }, null],
  [
    'ignores a return time in the future after the clock was set back',
    { returned: back(-HOUR), sourceAlive: true },
    null,
  ],
];
for (const [what, given, expected] of rows)
  test(what, () => {
    const found = barOf(given);
    if (expected === null) assert.equal(found, null);
    else assert.match(found?.what ?? '', expected);
  });

test('only the first five minutes are short enough to wait for', () => {
  assert.equal(barOf({ returned: back(MINUTE) })?.waits, true);
  assert.equal(barOf({ returned: back(HOUR), sourceAlive: true })?.waits, undefined);
});

/** The guest is on pve2, which has failed, and its list names these nodes. */
function placed(nodes: readonly string[], home: PlacementInput['home'], w: World = world().dies('pve2')) {
  return choosePlacement({
    guest: containerOf({ nodes: nodes.map((node) => ({ cluster: 'home', node })) }),
    current: at('pve2/1000101@1'),
    observation: w.observation,
    backup: backupOf(),
    memory: GIB,
    config: configOf(),
    vmidIn: () => 2_000_101,
    reserved: new Map(),
    apart: [],
    home,
  });
}
const nodesOf = ({ targets }: ReturnType<typeof placed>): string[] => targets.map(({ node }) => node);
const free: HomeTarget = { target: HOME, bar: null };
const barred: HomeTarget = { target: HOME, bar: { what: 'too early', fix: null, waits: true } };

test('the home node takes the guest if no node of its list can', () => {
  assert.deepEqual(nodesOf(placed(['pve2'], free)), ['pve1']);
  assert.deepEqual(nodesOf(placed(['pve2', 'pve3'], free)), ['pve3']);
  assert.deepEqual(nodesOf(placed(['pve2'], undefined)), []);
});

test('the same delays apply to a home node in the guest’s list', () => {
  assert.deepEqual(nodesOf(placed(['pve2', 'pve3', 'pve1'], free)), ['pve3', 'pve1']);
  const early = placed(['pve2', 'pve1'], barred);
  assert.deepEqual(nodesOf(early), []);
  assert.deepEqual(early.rejected.at(-1), { what: 'home/pve1', why: 'too early', waits: true });
});
