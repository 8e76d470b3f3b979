/** Plays a random story to its end, then repairs everything and checks the state of the containers. */

import assert from 'node:assert/strict';
import { guestLabel } from '../../../lib/model/cluster/guest-kind.ts';
import { endTests } from '../../support/harness/owner.ts';
import { assertRecovers } from '../../support/harness/recovery.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { LOG_LINES } from '../../support/switches.ts';
import { assertReadable } from '../fuzz/clear.ts';
import { isCommand } from './acts.ts';
import { attachments, cleanUp, goHome, settle } from './aftermath.ts';
import { Truth } from './truth.ts';
import type { RandomWorld } from './worlds.ts';

/** The statistics of a story. */
export interface Told {
  steps: number;
  faults: number;
  operations: number;
  failovers: number;
  /** The failovers that started a standby. */
  standbys: number;
  /** Guests that ran again only after the commands that their alert named. */
  held: number;
  /** Answers that were changed on the way. */
  garbled: number;
  /** Guests that the final failback has returned to their vmids. */
  home: number;
}

/** Plays a story. Rejects with the first violated invariant and the end of the log. */
export function playRandom(world: RandomWorld, steps: readonly string[]): Promise<Told> {
  return playStory(world, async (stage, step, told) => {
    const attached = attachments(world, stage);
    await step('cron');
    // The installed service detaches its operations, so that later faults and commands meet them.
    const isDetached = steps.length % 2 === 1;
    for (const text of [...world.prepared, ...steps])
      await step(isDetached && text.startsWith('cron') ? `${text} --detach` : text);
    for (const text of healing(world, stage)) await step(text);
    await endTests(stage);
    // A healthy guest's config is read once an hour.
    if (world.hasOwner === true) await step('wait 61m');
    await step('cron 8');
    if (world.hasOwner === true) await settle(world, stage, step);
    told.held = await assertRecovers(stage, step, meantToRun(world, stage, steps));
    await step('cron 2');
    if (world.hasOwner !== true) return;
    told.home = await goHome(world, stage, step, attached);
    await cleanUp(world, stage, step);
  });
}

/** Lets `tell` carry out steps, and checks the invariants after each and at the end. */
export async function playStory(
  world: RandomWorld,
  tell: (stage: Stage, step: (text: string) => Promise<void>, told: Told) => Promise<void>,
): Promise<Told> {
  const stage = new Stage(world.world, { inventory: world.inventory });
  const truth = new Truth(stage, world);
  const told: Told = {
    steps: 0,
    faults: 0,
    operations: 0,
    failovers: 0,
    standbys: 0,
    held: 0,
    garbled: 0,
    home: 0,
  };
  let now = '';
  const step = async (text: string): Promise<void> => {
    now = text;
    told.steps += 1;
    if (!isCommand(text)) told.faults += 1;
    const before = truth.journals();
    const lost = truth.canariesLost();
    await carryOut(stage, text);
    await stage.run(stage.settled());
    assert.deepEqual(stage.rules.data.violations(), []);
    stage.check();
    assertReadable(stage.log.recent(), 'the log');
    truth.after(text, before, lost);
    assert.deepEqual(truth.broken, []);
  };
  try {
    await tell(stage, step, told);
    stage.rules.harm();
    stage.rules.files(stage.folder);
    theEnd(world, stage, truth);
    told.garbled = stage.labs.garbled;
    const operations = [...truth.journals().values()];
    told.operations = operations.length;
    const moved = operations.filter((op) => op.kind === 'failover' && op.status === 'done');
    told.failovers = moved.length;
    told.standbys = moved.filter(({ data }) => data.takenAt !== undefined).length;
    return told;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new Error(`at "${now}": ${why}\n${stage.finish().split('\n').slice(-LOG_LINES).join('\n')}`, {
      cause: error,
    });
  } finally {
    stage.close();
  }
}

/** Ends all faults. Nothing is acknowledged: an alert has to ask for that. */
function* healing({ nodes, containers, isPair = false }: RandomWorld, stage: Stage): Generator<string> {
  // All delayed events have happened after this wait.
  yield* ['no faults', 'wait 7m', 'as a'];
  yield* ['runner mended', 'plugs well', 'canary 10.0.0.1:53 up', 'canary 10.0.0.9:8007 up'];
  yield* ['mount nas', 'drain nas', 'drain local'];
  for (const node of nodes) {
    yield* [`unhang ${node}`, `mount nas on ${node}`, `mend ${node}`, `${node} reads archives rightly`];
  }
  for (const node of nodes) yield `${isPair ? 'press the button of' : 'revive'} ${node}`;
  for (const { name, host } of containers) yield* [`fix ${name}`, `at ${host}:80 lab`];
  if (stage.skewMs !== 0) yield `clock ${stage.skewMs < 0 ? '+' : '-'}${Math.abs(stage.skewMs) / 1000}s`;
  yield* ['run unpause', 'as b', 'run unpause'];
  const refused: string[] = [];
  for (const node of nodes) {
    if (stage.labs.of(node).plug(node) !== 'off') continue;
    yield* ['as a', 'wait 20s', `run fence on ${node} --yes ${node}`];
    if (stage.exit !== 0) refused.push(node);
  }
  // A pair relies on polls during a node's start delay (`unseen-power-on`).
  yield* [...(isPair ? ['as a', 'cron 3'] : ['wait 2m']), 'join', 'as b', 'cron 2', 'as a', 'cron 2'];
  // An unfinished failover relies on the fence, and its refusal says to retry afterwards.
  for (const node of refused) yield* [`run fence on ${node} --yes ${node}`, 'wait 2m'];
}

/** All guests except those that an operator has stopped in the story, and that ProxWarden therefore leaves stopped. */
export function meantToRun({ containers }: RandomWorld, stage: Stage, steps: readonly string[]): string[] {
  const isStopped = (name: string): boolean =>
    steps.some((step) => new RegExp(`(stop of ${name} by hand|the owner .* of ${name})$`).test(step)) &&
    stage.state().containers[name]?.verdict?.kind === 'stopped-by-hand';
  // Of a guest whose only copy the owner has destroyed, nothing but an alert can be expected.
  // The same holds if they have put a disconnected restore in its place.
  const isReplaced = (name: string): boolean => {
    const { current, verdict } = stage.state().containers[name] ?? {};
    const { lookalikes } = stage.rules.owner;
    const hasCopiedOne = [...lookalikes].some(
      (vmid) => vmid % 1_000_000 === (current?.vmid ?? 0) % 1_000_000,
    );
    return hasCopiedOne && verdict?.reason.includes('is disconnected in its config') === true;
  };
  const isGone = (name: string): boolean =>
    (stage.rules.owner.wiped.has(name) || isReplaced(name)) &&
    ['down', 'container'].some((kind) => {
      const need = stage.state().needs[`${kind} ${name}`];
      return need?.toldAt != null && need.dormant !== true;
    });
  return containers.map(({ name }) => name).filter((name) => !isStopped(name) && !isGone(name));
}

/** Checks that every container runs at most once and nothing is left over. */
function theEnd(world: RandomWorld, stage: Stage, truth: Truth): void {
  for (const { name } of world.containers) {
    const copies = stage.labs.containers().filter((c) => c.hostname === name);
    assert.ok(copies.length > 0 || stage.rules.owner.wiped.has(name), `2: no copy of ${name} is left`);
    // An operator's start in the middle of a migration leaves a copy without a config, which only a root shell can stop.
    const alert = stage.state().needs[`container ${name}`]?.text ?? '';
    const running = stage.rules
      .inService(name)
      .filter(({ vmid, node }) => !alert.includes(`\`lxc-stop -k -n ${vmid}\` on ${node}`));
    assert.ok(running.length <= 1, `1: ${running.length} copies of ${name} run`);
    if (running.length === 1)
      for (const other of copies.filter((c) => c.state === 'stopped'))
        assert.ok(!other.onboot, `1: ${guestLabel(other)} of ${name} would start when ${other.node} boots`);
  }
  const cut = [...truth.journals().values()].filter((op) => op.status === 'running');
  assert.deepEqual(
    cut.map((op) => `${op.id} of ${op.container}`),
    [],
    '6: operations that no run resumes',
  );
}
