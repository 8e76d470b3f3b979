/** Gives the guests that wait for an operator because of their online node one cause and one command. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Copy, Decision, Gate } from '../../model/decision.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { Situation } from '../../model/situation.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { forNode, guestStep, onNode } from '../../model/steps/steps.ts';
import { advice, listedAdvice, type Step } from '../../util/advice.ts';
import { groupBy } from '../../util/lists.ts';
import { leaveNodeAdvice } from '../backups/leave-node.ts';
import type { Assessment } from '../decision-input.ts';
import { fail, gateCause, stopAt, stoppingGate, withCause } from '../gate.ts';
import { silentAddresses } from '../health/futile-move.ts';
import { backupFailureOf, sickNodeOf } from '../health/sick-node.ts';
import { ifRebootTimesOut, startError, targetAdvice } from '../in-place/in-place.ts';
import { restartCorosyncStep, isOutsideCluster } from '../nodes/disagreement.ts';
import { whyLeftAlone } from './left-alone.ts';

const MAX_SEPARATE_STEPS = 2;

interface Waiting extends Assessment {
  readonly current: Copy;
  readonly decision: Decision;
}

type OfOneNode = readonly [Waiting, ...Waiting[]];

/** `decisions` are those of `assessments`, in the same order. */
export function withNodeAdvice(
  decisions: readonly Decision[],
  assessments: readonly Assessment[],
  situation: Situation,
): Decision[] {
  const waiting = decisions.flatMap((decision, index): Waiting[] => {
    const [{ kind, current }, assessment] = [decision, assessments[index]];
    const waits = (kind === 'blocked' || kind === 'wait') && assessment?.guest.mode === 'protect';
    return waits && current !== null ? [{ ...assessment, current, decision }] : [];
  });
  const byNode = (matches: typeof isStranded): OfOneNode[] => {
    const found = waiting.filter((guest) => matches(guest, situation));
    return [...groupBy(found, ({ current }) => nodeKey(current)).values()].flatMap(([first, ...more]) =>
      first === undefined ? [] : [[first, ...more] as const],
    );
  };
  const advised = [
    ...byNode(isHung).flatMap((guests) => adviseHung(guests, situation)),
    ...byNode(isStranded).flatMap((guests) => adviseStranded(guests, situation)),
    ...byNode((guest) => firstTryOf(guest) !== undefined).flatMap((guests) =>
      adviseInPlace(guests, situation),
    ),
    ...byNode(isFiltered).flatMap((guests) => adviseFiltered(guests, assessments, situation)),
    ...byNode(isInDoubt).flatMap((guests) => adviseInDoubt(guests, situation)),
  ];
  return decisions.map((own) => advised.find(({ container }) => container === own.container) ?? own);
}

function isHung({ decision }: Waiting): boolean {
  return gateCause(stoppingGate(decision), 'hung-stop') !== undefined;
}

function adviseHung(guests: OfOneNode, situation: Situation): Decision[] {
  const [{ current }] = guests;
  const leave = leaveNodeAdvice(current, guests, situation, { byPower: true });
  return withGate(guests, (stuck) => ({
    ...stuck,
    flip: advice`${stuck.flip}. If that does not help, ${leave}`,
    [INTERNAL]: { ...stuck[INTERNAL], sickNode: nodeKey(current) },
  }));
}

/** Whether the node cannot back the guest up, or is sick while automatic failover is off. */
function isStranded(waiting: Waiting, situation: Situation): boolean {
  const { guest, current, decision } = waiting;
  const { gate } = stoppingGate(decision) ?? {};
  if (!apiResponds(situation.observation.clusters[current.cluster], current.node)) return false;
  // Advice moves nothing, so it stays the same for as long as the outage lasts.
  const isSick = gate === 'auto' && sickNodeOf(guest.name, situation, { maxAgeMs: Infinity }) !== null;
  return (isSick || gate === 'backup') && whyLeftAlone(waiting, situation) === null;
}

function adviseStranded(guests: OfOneNode, situation: Situation): Decision[] {
  const [{ current, guest: first }] = guests;
  if (guests.length === 1 && backupFailureOf(first.name, situation.state) === null) return [];
  const leave = leaveNodeAdvice(current, guests, situation);
  const [error] = guests.flatMap(
    (each) => startError(detailOfCopy(situation.observation, each.current)) ?? [],
  );
  const cause = `guests fail because of ${current.node}${error === undefined ? '' : `; for one, ${error}`}`;
  return withGate(guests, (stuck) => ({
    ...(stuck.gate === 'auto'
      ? fail(
          'auto',
          `automatic failover is off, and ${cause}`,
          advice`unless you can repair ${current.node}, ${leave}`,
        )
      : fail('backup', stuck.evidence, advice`${stuck.flip}. If you cannot fix the cause, ${leave}`)),
    [INTERNAL]: { ...stuck[INTERNAL], sickNode: nodeKey(current) },
  }));
}

function firstTryOf({ decision }: Waiting): 'start' | 'reboot' | undefined {
  return gateCause(stoppingGate(decision), 'untried')?.verb;
}

/** Nothing blames the node yet, but many guests would each get their own steps. */
function adviseInPlace(guests: OfOneNode, { observation }: Situation): Decision[] {
  if (guests.length <= MAX_SEPARATE_STEPS) return [];
  const commands = listedAdvice(
    guests.map((guest, index) =>
      (index === guests.length - 1 ? onNode : forNode)(
        guest.current.node,
        guestStep(guest.current, firstTryOf(guest) ?? 'start'),
      ),
    ),
  );
  const rebooted = guests.flatMap((guest) => (firstTryOf(guest) === 'reboot' ? guest.current : []));
  const obstacles = new Set(guests.map((guest) => targetAdvice({ ...guest, observation })));
  const move = obstacles.has(null) ? advice`run ${failoverOf(guests)}` : [...obstacles].join(', and ');
  const steps = advice`run ${commands}${ifRebootTimesOut(rebooted)}; if that does not help, ${move}`;
  return withGate(guests, (stuck) => ({ ...stuck, flip: steps }));
}

function isFiltered({ decision }: Waiting): boolean {
  return gateCause(stoppingGate(decision), 'filtered') !== undefined;
}

/** Names both causes of several silent guests. Their node's address responds even if its bridge forwards nothing. */
function adviseFiltered(guests: OfOneNode, all: readonly Assessment[], situation: Situation): Decision[] {
  const [{ current }] = guests;
  const { observation, state } = situation;
  // Guests are restarted one by one, and have no address meanwhile.
  const silent = all.filter(
    (each) =>
      each.guest.mode === 'protect' &&
      each.verdict.kind === 'unhealthy' &&
      each.copies.current !== null &&
      nodeKey(each.copies.current) === nodeKey(current) &&
      state.containers[each.guest.name]?.down === true &&
      silentAddresses(each.guest, observation.probes[each.guest.name] ?? []).length > 0,
  );
  const awaitsOthers = silent.length > guests.length;
  const gate = fail(
    'answers',
    `several guests run on ${current.node}, but none responds: either their firewalls drop the checks, or ${current.node} does not forward their traffic`,
    advice`try the services from another machine. If they respond there, admit the ProxWarden host in their firewalls; otherwise run ${failoverOf(guests)}`,
  );
  return withGate(guests, (stuck) =>
    withCause(guests.length > 1 ? gate : stuck, { kind: 'filtered', awaitsOthers }),
  );
}

function withGate(guests: OfOneNode, replace: (stuck: Gate) => Gate): Decision[] {
  return guests.map(({ decision }) => {
    const stuck = stoppingGate(decision);
    if (stuck === undefined) return decision;
    const gate = replace(stuck);
    return stopAt(decision, 'blocked', gate, decision.gates.with(decision.gates.indexOf(stuck), gate));
  });
}

/** Names the guests, since `--node` skips those that have just booted or whose failure is in doubt. */
function failoverOf(guests: OfOneNode): Step {
  return proxwarden(
    'failover',
    guests.map(({ guest }) => guest.name),
  );
}

/** Whether the failure does not count although it has lasted, and the guest's node may be the cause. */
function isInDoubt({ guest, verdict }: Waiting, { state, now }: Situation): boolean {
  const { firstFailureAt = null, stoppedByHand } = state.containers[guest.name] ?? {};
  if (verdict[INTERNAL]?.mayBeNode !== true || firstFailureAt === null || stoppedByHand != null) return false;
  return now - firstFailureAt >= Math.max(guest.serviceGraceMs, guest.intervalMs * guest.failureThreshold);
}

function adviseInDoubt(guests: OfOneNode, { observation }: Situation): Decision[] {
  const [{ current, verdict }] = guests;
  const { cluster, node } = current;
  const gate = isOutsideCluster(observation.clusters[cluster], node)
    ? fail(
        'quorum',
        `${node} responds, but is outside the cluster, so its guests cannot be restarted or moved`,
        advice`check its corosync link, then run ${onNode(node, restartCorosyncStep(observation.clusters[cluster]))}`,
      )
    : fail(
        'answers',
        verdict[INTERNAL]?.doubt ?? verdict.reason,
        advice`try the services from another machine. If they respond there, check the network of the ProxWarden host; otherwise run ${failoverOf(guests)}`,
      );
  return guests.map(({ decision }) => stopAt(decision, 'wait', gate));
}
