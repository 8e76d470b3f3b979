/** Plays a story in a mutual pair, in which both instances run, and checks invariants 1 and 12 for it. */

import assert from 'node:assert/strict';
import type { RunningCopy } from '../../../lib/lab/types.ts';
import { ANSWER_SECONDS } from '../../../lib/model/cluster/boot-hold.ts';
import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import { assertRecovers } from '../../support/harness/recovery.ts';
import { passes } from '../../support/harness/routes.ts';
import { runners } from '../../support/harness/runner.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { meantToRun, playStory, type Told } from './play.ts';
import type { RandomWorld } from './worlds.ts';

type Step = (text: string) => Promise<void>;

/** The longest wait before an alert: `rebootGrace` or 15 minutes without the other instance, and the thresholds. */
const POLLS_UNTIL_ALERT = 25;
/** Alerts that explain why a guest is down without naming it. */
const GENERAL_ALERT = /^(sight$|paused$|maintenance )/;

export function playMutual(world: RandomWorld, steps: readonly string[]): Promise<Told> {
  return playStory(world, async (stage, step, told) => {
    watchForTwoCopies(world, stage);
    const poll = async (times = 1): Promise<void> => {
      await step(`cron on pve1 pve2, ${times} times`);
      await step('join');
    };
    for (const text of [...world.prepared, ...steps, 'no faults', 'join', 'wait 7m']) await step(text);
    await assertAlerted(world, stage, poll, steps);
    for (const text of healing(world, stage)) await step(text);
    await poll(3);
    for (const { name } of world.containers)
      assert.ok(copiesOf(stage, name).length < 2, `1: ${name} still runs twice after the faults have ended`);
    for (const name of wanted(world, stage, steps)) {
      const stepWhereAlerted: Step = async (text) => {
        await (text === 'cron' ? poll() : step(text));
        const key = `container ${name}`;
        const alerted = world.nodes.filter((node) => hasAlert(stage, node, key));
        // A dormant alert's condition has ended, so the other instance's is the one to obey.
        const open = alerted.find((node) => stage.machines.state(node).needs[key]?.dormant !== true);
        stage.who = open ?? alerted[0] ?? stage.who;
      };
      told.held += await assertRecovers(stage, stepWhereAlerted, [name]);
    }
    await poll(2);
  });
}

function copiesOf({ labs }: Stage, name: string): RunningCopy[] {
  return labs.running().filter(({ hostname }) => hostname === name);
}

function hasAlert({ machines }: Stage, node: string, key: string | RegExp): boolean {
  return Object.entries(machines.state(node).needs).some(
    ([found, { toldAt }]) => toldAt !== null && (typeof key === 'string' ? found === key : key.test(found)),
  );
}

/** The guests that no instance knows to be stopped by an operator. */
function wanted(world: RandomWorld, stage: Stage, steps: readonly string[]): string[] {
  const byNode = world.nodes.map((node) => {
    stage.who = node;
    return meantToRun(world, stage, steps);
  });
  return world.containers.map(({ name }) => name).filter((name) => byNode.every((all) => all.includes(name)));
}

/** While the faults last, every guest runs again, or an instance that has power has raised an alert. */
async function assertAlerted(
  world: RandomWorld,
  stage: Stage,
  poll: () => Promise<void>,
  steps: readonly string[],
): Promise<void> {
  for (let polls = 0; ; polls += 1) {
    const powered = world.nodes.filter((node) => stage.machines.bootOf(node) !== null);
    const unreported = wanted(world, stage, steps).filter(
      (name) =>
        copiesOf(stage, name).length === 0 &&
        !powered.some(
          (node) => hasAlert(stage, node, `container ${name}`) || hasAlert(stage, node, GENERAL_ALERT),
        ),
    );
    if (powered.length === 0 || unreported.length === 0) return;
    assert.ok(polls < POLLS_UNTIL_ALERT, `12: no instance reports that ${unreported.join(', ')} is down`);
    await poll();
  }
}

function* healing({ nodes, containers }: RandomWorld, { labs }: Stage): Generator<string> {
  yield* ['links well', 'plugs well', 'canary 10.0.0.1:53 up', 'canary 10.0.0.9:8007 up', 'drain local'];
  for (const node of nodes)
    yield* [`unhang ${node}`, `mend ${node}`, `${node} reads archives rightly`, `revive ${node}`];
  yield 'wait 2m';
  // A service is fixed in the copies that run, and a broken one stays broken on its node.
  for (const lab of labs.all) for (const { name } of containers) lab.mendService(name);
  for (const node of nodes) yield `on ${node}: run unpause`;
}

/**
 * Replaces the general check of invariant 1 by one that allows two copies where no information has passed: the boot
 * hold has waited in vain before it starts a guest with `onboot=1`, or a node is powered on after a confirmation while
 * the other one cannot see that, not even on the backup storage.
 */
function watchForTwoCopies({ nodes, containers, mutual }: RandomWorld, stage: Stage): void {
  const { labs, machines, network, rules } = stage;
  const isStartedByBoot = ({ node, vmid }: RunningCopy): boolean =>
    stage.clock.now() - (machines.bootOf(node) ?? -Infinity) >= ANSWER_SECONDS * 1000 &&
    labs
      .of(node)
      .events.findLast(({ text }) => text.includes(` ${vmid} (`) && text.includes(' started by '))
      ?.text.endsWith(' by autostart') === true;
  const isPoweredOnUnseen = (from: string, node: string): boolean => {
    const { fenceConfirmed } = machines.state(from);
    const [, confirmation] = Object.entries(fenceConfirmed).find(([key]) => key.endsWith(`/${node}`)) ?? [];
    const at = confirmation?.at ?? -Infinity;
    return (
      (machines.bootOf(from) ?? Infinity) <= at &&
      at <= (machines.bootOf(node) ?? -Infinity) &&
      !passes(from, { what: 'api', node }, labs.all, network) &&
      !passes(from, { what: 'ping', node }, labs.all, network) &&
      !passes(node, { what: 'storage', node: from }, labs.all, network)
    );
  };
  const twice = new Set<string>();
  const look = (): void => {
    for (const { name } of containers) {
      const copies = copiesOf(stage, name).filter(({ vmid }) => !isDrillVmid(vmid));
      if (copies.length < 2) twice.delete(name);
      if (copies.length < 2 || twice.has(name)) continue;
      twice.add(name);
      const isAccepted =
        (mutual?.eager.includes(name) === true && copies.some(isStartedByBoot)) ||
        nodes.some((from) => nodes.some((node) => node !== from && isPoweredOnUnseen(from, node)));
      if (!isAccepted) rules.broken.push(`1: two copies of ${name} run together`);
    }
  };
  rules.twoExpected = true;
  for (const lab of labs.all) lab.onChange(() => runners.exit(look));
}
