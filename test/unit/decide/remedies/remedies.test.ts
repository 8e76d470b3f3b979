import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guardComment } from '../../../../lib/decide/copies/ha-guard.ts';
import { stoppingGate } from '../../../../lib/decide/gate.ts';
import { allOffAdvice, hungNodeAdvice } from '../../../../lib/decide/nodes/prove-off.ts';
import {
  confirmOff,
  ensureOff,
  failOver,
  switchOff,
  unplug,
  isWorking,
} from '../../../../lib/decide/remedies/failed-node.ts';
import { removeHaEntryStep } from '../../../../lib/decide/remedies/ha-entries.ts';
import {
  afterFailedFence,
  confirmAgain,
  failOverIfFailed,
  fenceForOperation,
  type Loss,
} from '../../../../lib/decide/remedies/lost-node.ts';
import { acceptReturnRisk, lowerVotes } from '../../../../lib/decide/remedies/safeguards.ts';
import { remediesOf, type Remedy } from '../../../../lib/model/steps/remedy.ts';
import { commandOf, textOf, type Advice } from '../../../../lib/util/advice.ts';
import { BlockedError, hintOf } from '../../../../lib/util/errors.ts';
import { stepsIn } from '../../../faults/random/told/reading.ts';
import { world, type World } from '../../../support/decide/world.ts';

const PVE1 = { cluster: 'home', node: 'pve1' };
const NODES = { node: 'pve2', other: 'pve1' };

/** An operation lost pve1 at the time 0. */
function lost({ inventory, view }: World): Loss {
  const lastSeenOnline = {
    'home/pve1': isWorking(view, 'pve1') ? 60_000 : 5000,
    'home/pve2': view.nodes[1]?.online === true ? 60_000 : -60_000,
  };
  return { inventory, state: { lastSeenOnline }, target: PVE1, since: 0 };
}

const REMEDIES: Record<string, [(w: World) => Advice | null, Remedy['kind'][]]> = {
  ensureOff: [(w) => ensureOff(w, PVE1), ['power-off']],
  unplug: [(w) => unplug(w, PVE1), ['power-off']],
  switchOff: [(w) => switchOff(w.plug('pve1'), PVE1), ['power-off']],
  failOver: [(w) => failOver(w, PVE1, { runOn: 'pve2' }), ['fail-over']],
  confirmOff: [(w) => confirmOff(w, [PVE1]), ['confirm-off']],
  allOffAdvice: [(w) => allOffAdvice(w, [PVE1]), ['power-off', 'confirm-off']],
  hungNodeAdvice: [(w) => hungNodeAdvice(w, PVE1), ['power-off', 'fail-over']],
  failOverIfFailed: [(w) => failOverIfFailed(lost(w)), ['fail-over']],
  confirmAgain: [(w) => confirmAgain(lost(w)), ['fail-over']],
  fenceForOperation: [(w) => fenceForOperation(lost(w.plug('pve1'))), ['power-off']],
  afterFailedFence: [(w) => afterFailedFence(lost(w)), ['power-off', 'confirm-off']],
  'the hint of an error': [(w) => hintOf(new BlockedError('', { hint: unplug(w, PVE1) })), ['power-off']],
  acceptReturnRisk: [(w) => acceptReturnRisk(w, PVE1, 'dns'), ['power-off', 'accept-risk']],
};

for (const [name, [advise, kinds]] of Object.entries(REMEDIES))
  test(`${name} applies only to a node that has failed, and its text matches its data`, () => {
    assert.equal(advise(world()), null);
    const given = advise(world().dies('pve1')) ?? assert.fail('no advice');
    const [text, remedies] = [textOf(given), remediesOf(given)];
    assert.deepEqual(
      remedies.map(({ kind }) => kind),
      kinds,
    );
    assert.deepEqual(
      stepsIn(text).flatMap(({ command, runOn }) => (command === undefined ? [] : [[command, runOn]])),
      remedies.flatMap(({ command, runOn }) => (command === undefined ? [] : [[command, runOn]])),
    );
    for (const { subject = 'none' } of remedies)
      assert.ok(text.includes(subject.replace('home/', '')), subject);
  });

test('the only node that runs is not to be powered off, even if its API is stalled', () => {
  const stalled = (w: World): World =>
    w.but(({ view }) => {
      w.node('pve1').apiAnswers = false;
      for (const endpoint of view.endpoints) endpoint.quorate = false;
    });
  for (const [name, [advise]] of Object.entries(REMEDIES)) {
    assert.notEqual(advise(stalled(world())), null, name);
    assert.equal(advise(stalled(world().dies('pve2').dies('pve3'))), null, name);
  }
});

test('a poll that reaches no other node advises nothing against one, which may be the first to have booted', () => {
  const blind = world().dies('pve1').dies('pve2').dies('pve3');
  for (const endpoint of blind.view.endpoints) endpoint.ok = false;
  for (const [name, [advise]] of Object.entries(REMEDIES)) assert.equal(advise(blind), null, name);
});

test('an autostart block is not removed manually while it keeps its guest stopped', () => {
  const entries = [
    { state: 'stopped', comment: guardComment('op-1') },
    { state: 'started', comment: guardComment('op-1') },
    { state: 'stopped', comment: 'mine' },
  ] as const;
  assert.deepEqual(
    entries.map((entry) => commandOf(removeHaEntryStep({ ...entry, sid: 'ct:101' }))),
    ['proxwarden reconcile', 'ha-manager remove ct:101', 'ha-manager remove ct:101'],
  );
});

test('the votes are lowered only without quorum, and after the other node is unplugged', () => {
  const { view } = world().dies('pve1');
  assert.equal(lowerVotes(view, NODES), null);
  const steps = remediesOf(lowerVotes({ ...view, quorate: false }, NODES)).map(
    ({ kind, subject }) => `${kind} ${subject}`,
  );
  assert.deepEqual(steps, ['power-off home/pve1', 'lower-votes home/pve2']);
});

test('an old copy on a failed node does not hide the restart of the current one', () => {
  const w = world().copy().dies('pve1').answers('dns', 'silent').failed().record('dns', { restartedAt: 1 });
  const [first, ...remedies] = remediesOf(stoppingGate(w.decides())?.flip);
  assert.deepEqual(first, { kind: 'second-copy', command: 'pct reboot 1000101', runOn: 'pve2' });
  assert.deepEqual(
    remedies.map(({ kind, ifFailed }) => [kind, ifFailed]),
    [
      ['power-off', true],
      ['confirm-off', true],
    ],
  );
});

test('no program is told to resume a paused guest, or to override the brake for a mass failure', () => {
  const kinds = (w: World, name: string): string[] =>
    remediesOf(w.decides().gates.find(({ gate }) => gate === name)?.flip).map(({ kind }) => kind);
  const paused = world().answers('dns', 'silent').failed().changeDetail('pve1', 101, { isPaused: true });
  assert.deepEqual(kinds(paused, 'lock'), ['conditional']);
  const massFailure = world()
    .dies('pve1')
    .answers('dns', 'silent')
    .failed()
    .but((w) => void (w.node('pve3').online = false));
  assert.deepEqual(kinds(massFailure, 'nodes'), ['lose-data']);
});
