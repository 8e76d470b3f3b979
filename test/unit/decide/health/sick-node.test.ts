import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cannotBeStopped, backupFailureOf, sickNodeOf } from '../../../../lib/decide/health/sick-node.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import type { GuestState } from '../../../../lib/model/state/state.ts';
import { MINUTE, NOW } from '../../../support/decide/parts.ts';
import { dueWorld } from '../../../support/decide/world.ts';

const ago = (minutes: number): number => NOW - minutes * MINUTE;
const event = (minutes: number, node = 'pve1') => ({
  node: `home/${node}`,
  at: ago(minutes),
  why: 'no pool',
});

function guest(node: string, facts: Partial<GuestState>): GuestState {
  const copy = { cluster: 'home', node, vmid: 200, epoch: 0, since: 0, operation: null };
  return { ...emptyGuestState(), current: { ...copy, phase: 'original' }, ...facts };
}

const cured = (facts: Partial<GuestState> = {}): GuestState =>
  guest('pve3', {
    movedOff: event(5),
    verdict: { kind: 'healthy', reason: '' },
    streak: { kind: 'healthy', since: ago(3) },
    ...facts,
  });
const unstarted = (minutes = 5): GuestState => guest('pve1', { startFailed: event(minutes) });
const stateWith = (others: readonly GuestState[], downFor = 90) => ({
  containers: { ...Object.fromEntries(others.entries()), own: guest('pve1', { downSince: ago(downFor) }) },
});

for (const [what, isSick, others, downFor] of [
  ['a move has cured a guest', true, [cured()]],
  ['that cure is 20 s old', false, [cured({ streak: { kind: 'healthy', since: NOW - 20_000 } })]],
  ['that move was from another node', false, [cured({ movedOff: event(5, 'pve2') })]],
  ['that move was over an hour ago', false, [cured({ movedOff: event(61) })]],
  ['that move preceded the outage', false, [cured()], 4],
  [
    'another move was rolled back',
    false,
    [cured(), guest('pve1', { movedOff: event(2), undone: { times: 1, at: ago(1) } })],
  ],
  [
    'another guest fails on its target',
    false,
    [cured(), guest('pve2', { movedOff: event(3), lastFailoverAt: ago(2), failures: 1 })],
  ],
  ['one guest has failed to start', false, [unstarted()]],
  ['two guests have failed to start', true, [unstarted(), unstarted()]],
  ['one of those starts was over an hour ago', false, [unstarted(), unstarted(61)]],
] as const)
  test(`the node is ${isSick ? '' : 'not '}sick if ${what}`, () => {
    assert.equal(
      sickNodeOf('own', { state: stateWith(others, downFor), now: NOW }),
      isSick ? 'home/pve1' : null,
    );
  });

test('only two failed backups of this outage keep another guest from trying', () => {
  const recovered = guest('pve1', { backupFailed: event(5) });
  const failed = { ...recovered, downSince: ago(10) };
  const states = [
    stateWith([failed]),
    stateWith([failed, failed]),
    stateWith([failed, failed], 4),
    stateWith([recovered, recovered]),
  ];
  assert.deepEqual(
    states.map((state) => backupFailureOf('own', state)),
    [null, 'no pool', null, null],
  );
});

test('a sick node is the last target, for an hour', () => {
  const targets = [5, 61].map((minutes) => {
    const { action } = dueWorld()
      .record('other', cured({ movedOff: event(minutes, 'pve2') }))
      .decides();
    return [action?.target.node, action?.alternatives[0]?.node];
  });
  assert.deepEqual(targets, [
    ['pve3', 'pve2'],
    ['pve2', 'pve3'],
  ]);
});

const unstopped = (facts: Partial<GuestState> = {}): GuestState =>
  guest('pve1', { downSince: ago(20), stopFailed: event(5), ...facts });

for (const [what, isStuck, others, { downFor = 90, uptimeSeconds = 86_400 }] of [
  ['two forced stops have hung', true, [unstopped(), unstopped()], {}],
  ['only another guest has hung', false, [unstopped()], {}],
  ['one of two has recovered', false, [unstopped(), unstopped({ downSince: null })], {}],
  ['its outage began later', false, [unstopped(), unstopped()], { downFor: 4 }],
  ['the node has rebooted since', false, [unstopped(), unstopped()], { uptimeSeconds: 60 }],
  ['the node only lacks statistics', false, [], { uptimeSeconds: null }],
] as [string, boolean, GuestState[], { downFor?: number; uptimeSeconds?: number | null }][])
  test(`a guest ${isStuck ? 'skips' : 'gets'} its restart if ${what}`, () => {
    const node = { online: true, apiAnswers: true, uptimeSeconds };
    const known = { state: stateWith(others, downFor), now: NOW };
    assert.equal(cannotBeStopped('own', known, node, { status: 'running' }), isStuck);
  });
