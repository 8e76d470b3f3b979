/** Corrects the times that a clock wrote before it was set back (invariant 20). Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { isSetBack, moveBefore, timesIn, type StoredTime } from '../../model/state/clock-skew.ts';
import type { State } from '../../model/state/state.ts';
import { showsSignOfLife } from './unreachable-since.ts';

/** The nodes (`cluster/node`) that show no sign of life. */
export function silentNodes({ clusters }: Pick<Observation, 'clusters'>): string[] {
  return Object.values(clusters).flatMap(({ cluster, nodes }) =>
    nodes.filter((node) => !showsSignOfLife(node)).map(({ name }) => nodeKey({ cluster, node: name })),
  );
}

/**
 * Moves the events of nodes, the alerts and the starts of suspensions into the past, if this host's last poll or the last
 * response of a `silent` node is dated in the future. Each happens once, so a host whose clock stays behind does not
 * keep changing the times of the others.
 *
 * Confirmations and their recoveries end, because their age is unknown. Deadlines keep their times, and so does what is
 * compared with backups and copies, or counts for a limit.
 */
export function correctFutureTimes(state: State, host: string, silent: readonly string[], now: number): void {
  const polledAt = state.runners[host];
  const isOwnClock = isSetBack(polledAt, now) && polledAt !== state.setBackFrom;
  if (!isOwnClock && !silent.some((place) => isSetBack(state.lastSeenOnline[place], now))) return;
  if (isOwnClock) state.setBackFrom = polledAt;
  state.fenceConfirmed = {};
  delete state.recoveries;
  delete state.ownNode?.lowering;
  const seenBefore = { ...state.lastSeenOnline };
  // The outbox uses the last second, so that no node seems to have responded after a message.
  moveBefore(eventTimes(state), now - 1000);
  // An outdated reading of onboot must stay as much older than its node's last response as it was.
  for (const { onbootOff } of Object.values(state.containers))
    for (const [copy, readAt] of Object.entries(onbootOff)) {
      const place = copy.slice(0, copy.lastIndexOf('/'));
      onbootOff[copy] = readAt + (state.lastSeenOnline[place] ?? 0) - (seenBefore[place] ?? 0);
    }
}

function eventTimes(state: State): StoredTime[] {
  const all = <T>(table: Record<string, T> = {}): T[] => Object.values(table);
  const needs = [...all(state.needs), ...all(state.failedRuns)];
  return [
    ...[state.lastSeenOnline, state.poweredOnAt ?? {}, state.failoverDeclinedAt ?? {}].flatMap((table) =>
      timesIn([table], ...Object.keys(table)),
    ),
    ...timesIn(all(state.fenced), 'at', 'offAt'),
    ...timesIn([...all(state.powerCycles), ...all(state.suspectFences)], 'at'),
    ...timesIn(all(state.returned), 'at', 'outageAt'),
    ...timesIn([state.ownNode], 'lackedQuorumAt'),
    ...all(state.joinsReadAt).flatMap((table) => timesIn([table], ...Object.keys(table))),
    ...timesIn(all(state.nodeStops), 'seenAt', 'downAt', 'backAt'),
    ...timesIn([state.paused, ...all(state.maintenance)], 'since', 'repeatedAt'),
    ...timesIn(needs, 'since', 'toldAt', 'dormantAt'),
    ...timesIn(
      needs.map(({ sent }) => sent),
      'at',
    ),
  ];
}
