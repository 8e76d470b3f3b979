/** What each gate blocks: its trouble is added to a world in which one action is due. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Decision } from '../../../lib/model/decision.ts';
import { ruleOf, type GateAction, type GateName } from '../../../lib/model/gate-rules.ts';
import { HOUR, MINUTE, NOW } from '../../support/decide/parts.ts';
import { failedGates, world, type World } from '../../support/decide/world.ts';

type Trouble = (w: World) => unknown;

const hung = (): World => world().answers('dns', 'refused').failed();
const stopped = (): World => world().stops('pve1', 101).answers('dns', 'silent');

const DUE: readonly (readonly [GateAction, Decision['kind'], () => World])[] = [
  ['move', 'failover', () => hung().record('dns', { restartedAt: NOW - HOUR })],
  ['restart', 'restart', hung],
  // The first attempt is used up, and no node can take the guest.
  [
    'start',
    'start',
    () =>
      stopped()
        .failed()
        .record('dns', { restartedAt: NOW - HOUR })
        .entry('dns', { nodes: [] }),
  ],
  ['start-at-once', 'start', () => stopped().record('dns', { configLostAt: NOW - MINUTE })],
  ['by-hand', 'failover', hung],
];

const ALL = 'move restart start start-at-once by-hand';
const SUSPENSION = { since: NOW - MINUTE, until: NOW + HOUR, by: 'anna', reason: 'new disk' };

function startsItsGuests(w: World): void {
  w.node('pve1').uptimeSeconds = 200;
  const times = { startedAt: NOW - 2 * MINUTE, endedAt: null };
  w.view.powerTasks = [{ node: 'pve1', type: 'startall', vmid: null, user: 'root@pam', ok: true, ...times }];
}

/** Without a trouble, the gate needs a world of its own, or has several functions that block different actions. */
const BLOCKS: Record<GateName, readonly [actions: string, trouble?: Trouble]> = {
  mode: [ALL, (w) => w.entry('dns', { mode: 'observe' })],
  pause: [ALL, (w) => (w.state.paused = SUSPENSION)],
  maintenance: [ALL],
  inventory: [ALL],
  auto: ['move restart start', (w) => w.entry('dns', { failover: { auto: false } })],
  error: [
    'move restart start start-at-once',
    (w) => w.record('dns', { error: { at: NOW, reason: 'it broke', operation: 'op-1' } }),
  ],
  cooldown: ['move', (w) => w.record('dns', { lastFailoverAt: NOW - MINUTE })],
  flapping: ['move restart', (w) => w.record('dns', { autoFailovers: [NOW - 3 * HOUR, NOW - 2 * HOUR] })],
  retry: ['move restart', (w) => w.record('dns', { undone: { times: 2, at: NOW } })],
  limits: ['move', (w) => (w.limits = { ...w.limits, failoversPerRun: 0 })],
  battery: ['move restart start'],
  boot: ['move restart start', startsItsGuests],
  tasks: [
    'move restart start start-at-once',
    (w) => w.changeDetail('pve1', 101, { lastTask: { unread: 'timeout' } }),
  ],
  nodes: [
    'move restart start',
    (w) =>
      w.view.nodes.push(...['a', 'b', 'c', 'd'].map((name) => ({ ...w.node('pve3'), name, online: false }))),
  ],
  grace: ['move restart start', (w) => w.entry('dns', { serviceGraceMs: HOUR })],
  needs: ['move restart start'],
  answers: ['move restart start'],
  order: ['move restart'],
  turn: ['move'],
  instance: [ALL],
  quorum: [ALL, (w) => (w.view.quorate = false)],
  lineage: [ALL],
  pending: [ALL, (w) => w.copy({ phase: 'restored' }, 'stopped', false)],
  outdated: [ALL],
  orphan: [ALL],
  ha: [ALL, (w) => (w.view.haProblem = 'HA entries: 403')],
  lock: [ALL, (w) => w.changeDetail('pve1', 101, { lock: 'snapshot' })],
  clusters: [ALL],
  source: ['move restart start by-hand'],
  proof: [ALL],
  return: ['move by-hand'],
  backup: ['move start by-hand'],
  busy: ['move by-hand'],
  standby: ['move by-hand'],
  restore: ['move by-hand'],
  target: ['move by-hand', (w) => w.entry('dns', { nodes: [] })],
  home: ['by-hand'],
  vmid: ['by-hand'],
  action: ['move by-hand'],
  current: [''],
  service: [''],
  age: [''],
};

function refusals(trouble: Trouble): { action: GateAction; decision: Decision }[] {
  return DUE.flatMap(([action, kind, create]) => {
    const decision = create()
      .but(trouble)
      .decides('dns', action === 'by-hand' ? { mode: action } : undefined);
    return decision.kind === kind ? [] : [{ action, decision }];
  });
}

const isGate = (name: string): name is GateName => name in BLOCKS;

test('without a trouble, every action is taken', () =>
  assert.deepEqual(
    refusals(() => null),
    [],
  ));

for (const gate of Object.keys(BLOCKS).filter(isGate)) {
  const [actions, trouble] = BLOCKS[gate];
  test(`${gate} blocks ${actions || 'only a cleanup'}`, () => {
    const declared = DUE.map(([action]) => action).filter((action) =>
      ruleOf({ gate }).blocks.includes(action),
    );
    assert.equal(declared.join(' '), actions);
    if (trouble === undefined) return;
    // Unread tasks also fail `source`, which a manual failover needs.
    const refused = refusals(trouble).filter(({ decision }) => failedGates(decision).join() !== 'source');
    assert.equal(refused.map(({ action }) => action).join(' '), actions);
    assert.ok(refused.some(({ decision }) => failedGates(decision).includes(gate)));
  });
}
