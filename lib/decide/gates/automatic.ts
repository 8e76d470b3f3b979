/** The gates that only an automatic action must pass. Pure. */

import type { Gate } from '../../model/decision.ts';
import { ruleOf } from '../../model/gate-rules.ts';
import { mayOnlyRestart } from '../../model/inventory/consent.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { withHarm } from '../../model/steps/steps.ts';
import { advice, withNext } from '../../util/advice.ts';
import { formatAgo, formatDuration } from '../../util/units.ts';
import { ackAdvice, failedNodeOf, limitGate, nodeNeedingFence } from '../brakes/limits.ts';
import { viewsOf } from '../copies/clusters-and-vmids.ts';
import { whyUnblockable } from '../copies/stranded.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail, waitGate, pass } from '../gate.ts';
import { knownOffline } from '../health/verdict.ts';
import { bootGate } from '../nodes/booting.ts';
import { afterCableCheck, failOver } from '../remedies/failed-node.ts';
import { repetitionGates } from './retry.ts';
import { viewOf } from './safety.ts';
import { unknownStopGate } from './unread-tasks.ts';

/** Gates for automatic actions: the inventory's mode, error state, cooldown and limits. */
export function automaticGates(input: GuestCase): Gate[] {
  const { guest, record, now } = input;
  const { name } = guest;
  const unreachable = possiblyPartitionedNode(input);
  const gates = [
    guest.failover.auto
      ? (declinedGate(input) ?? unblockableGate(input) ?? pass('auto', 'automatic failover is on'))
      : fail(
          'auto',
          'automatic failover is off',
          unreachable === null
            ? advice`set failover.auto: true, or run ${proxwarden('failover', name)}`
            : afterCableCheck(unreachable.node, failOver(input, unreachable)),
        ),
    record.error === null
      ? pass('error', 'not in the error state')
      : record.error.whileAlive === true && isNodeOffline(input)
        ? pass(
            'error',
            `the error state from ${record.error.operation} does not apply because the node has failed since then`,
          )
        : fail(
            'error',
            `in the error state since ${record.error.operation}: ${withNext({ text: record.error.reason, next: record.error.next })}`,
            ackAdvice(name),
          ),
  ];
  const since = record.lastFailoverAt === null ? null : now - record.lastFailoverAt;
  // If `since` is negative, the clock was set back and the last failover's age is unknown, so the cooldown applies. The
  // cooldown protects against false alarms. A node that is proven off is never a false alarm, however soon it fails
  // after another.
  if (since !== null && since < guest.failover.cooldownMs && nodeNeedingFence(input) === null)
    gates.push(
      fail(
        'cooldown',
        `the last failover was ${since < 0 ? 'in the future (the clock was set back)' : formatAgo(now - since, now)}, and the cooldown is ${formatDuration(guest.failover.cooldownMs)}`,
        advice`wait, or run ${proxwarden('failover', name)}`,
      ),
    );
  const others = [
    ...repetitionGates(input, isNodeOffline(input)),
    batteryGate(input),
    bootGate(input) ?? unknownStopGate(input),
  ];
  return [
    ...gates,
    ...others.filter((gate) => gate !== null),
    limitGate(input, failedNodeOf(input), input.guest.name),
    nodesGate(input),
  ].map((gate) => (!gate.ok && ruleOf(gate).isErrorState === true ? withNodeCommand(input, gate) : gate));
}

/** The gates for a start or restart in place, which needs no consent to moves. Never decide on a move with them. */
export function inPlaceGates({ guest }: GuestCase, gates: readonly Gate[]): readonly Gate[] {
  if (!mayOnlyRestart(guest.failover)) return gates;
  return gates.map((gate) => (gate.gate === 'auto' ? pass('auto', 'automatic restart is on') : gate));
}

/** An `ack` alone brings no guest of a failed node back, and that node's command needs no `ack`. */
function withNodeCommand(input: GuestCase, gate: Gate): Gate {
  const { current } = input.copies;
  if (current === null || !isNodeOffline(input) || input.isPrediction === true) return gate;
  const command = failOver(input, current);
  const steps = isNodePoweredOff(input) ? command : afterCableCheck(current.node, command);
  return steps === null ? gate : { ...gate, flip: steps };
}

/** The proof that a node is off was given only to start the guests of the other one. */
function declinedGate(input: GuestCase): Gate | null {
  const { state } = input;
  const { current } = input.copies;
  const place = `${current?.cluster}/${current?.node}`;
  if (current === null || (state.failoverDeclinedAt?.[place] ?? 0) <= (state.lastSeenOnline[place] ?? 0))
    return null;
  return fail(
    'auto',
    `an operator has declined the failover from ${current.node}`,
    advice`power on ${current.node}, or ${failOver(input, current)}`,
  );
}

/** An operator who has removed a config or a node may not want the guest back, and has to keep that node from booting. */
function unblockableGate(input: GuestCase): Gate | null {
  const { current } = input.copies;
  const why = current === null ? null : whyUnblockable(viewOf(input), current);
  if (current === null || why === null) return null;
  return fail('auto', `${why}, so only you can start a failover`, failOver(input, current));
}

/** Without mains power, nodes go down one after another, and the target node may be next. */
function batteryGate({ guest, inventory, observation, copies }: GuestCase): Gate | null {
  const own = inventory.clusters[copies.current?.cluster ?? guest.cluster]?.canaries ?? [];
  const ups = observation.canaries.find(
    ({ probe, onBattery }) => onBattery === true && own.some(({ label }) => label === probe),
  );
  if (ups === undefined) return null;
  return waitGate(
    'battery',
    `${ups.probe} is ${ups.reason}`,
    advice`wait, or run ${proxwarden('failover', guest.name)}`,
  );
}

function isNodeOffline({ observation, copies: { current } }: GuestCase): boolean {
  return current !== null && knownOffline(observation, current.cluster, current.node);
}

/** The guest's node, if it may only be partitioned. Null: the node is online, or a fence reports that it is off. */
function possiblyPartitionedNode(input: GuestCase): Target | null {
  const { current } = input.copies;
  if (current === null || !isNodeOffline(input)) return null;
  const fences = input.observation.clusters[current.cluster]?.fences ?? [];
  return fences.some(({ node, power }) => node === current.node && power === 'off') ? null : current;
}

export function isNodePoweredOff(input: GuestCase): boolean {
  return isNodeOffline(input) && possiblyPartitionedNode(input) === null;
}

function nodesGate(input: GuestCase): Gate {
  const { guest, observation, record } = input;
  const view = viewOf(input);
  // A stand-alone node is counted together with all target nodes of its guests.
  const views = view?.standalone === true ? viewsOf(guest, observation, record) : [view];
  const nodes = views.flatMap((candidate) => candidate?.nodes ?? []);
  const down = nodes.filter((n) => !n.online).length;
  return down * 2 > nodes.length
    ? fail(
        'nodes',
        `${down} of ${nodes.length} nodes are offline, so automatic failover is suspended`,
        down === nodes.length
          ? advice`bring a node back online; ${proxwarden('fence status')} shows which ones have power`
          : advice`run ${withHarm('lose-data', proxwarden('failover', guest.name))}`,
      )
    : pass('nodes', `${nodes.length - down} of ${nodes.length} nodes are online`);
}
