/** The alert for a failed node whose guests wait for an operator: `pve1 is down (3 guests)`. Pure. */

import { stoppingGate, tooOldBackup } from '../../decide/gate.ts';
import type { NodeDown } from '../../decide/node-down.ts';
import { mayHaveWrittenUntil } from '../../decide/nodes/unreachable-since.ts';
import { failOver, ifFailed } from '../../decide/remedies/failed-node.ts';
import { unlistedGuests } from '../../decide/unlisted-guests.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Decision, FailoverAction } from '../../model/decision.ts';
import { labelWithName } from '../../model/rehearsal.ts';
import { advice, nextStep } from '../../model/remedy.ts';
import type { Situation } from '../../model/situation.ts';
import { counted, listed } from '../../util/text.ts';
import { MINUTE_MS, formatMoment, formatSpan } from '../../util/units.ts';
import type { Alert } from './notices.ts';

/** One guest's part of the alert. All guests of the node share the title and command, so they form one message. */
export function nodeDownAlert(
  { inventory, state, observation, now }: Situation,
  { cluster, node, requested }: NodeDown,
  { from, backupAt, fence }: FailoverAction,
): Pick<Alert, 'title' | 'text' | 'next' | 'remedies' | 'replacesDown' | 'action' | 'delayMs'> {
  const isAmbiguous = Object.keys(state.lastSeenOnline).some(
    (place) => place.endsWith(`/${node}`) && place !== nodeKey({ cluster, node }),
  );
  const effect = inventory.mutual !== undefined && fence.length > 0 ? ', which powers it off' : '';
  const steps = advice`. If it has failed, ${failOver({ inventory, observation }, { cluster, node }, { isQualified: isAmbiguous })}${effect}`;
  const lostMs = Math.max(mayHaveWrittenUntil(state, inventory, from, now) - (backupAt ?? now), 0);
  return {
    title: `${node} is down (${counted(requested.length, 'guest')})`,
    text: `a failover would lose ${formatSpan(lostMs)} of data (backup from ${formatMoment(backupAt ?? now, now)})`,
    ...nextStep(
      advice`check the power and network cable of ${node}${ifFailed(steps) ?? ''}${unprovenWatchdogText(observation.clusters[cluster], node)}${unlistedText({ inventory, state, observation }, { cluster, node })}`,
    ),
    replacesDown: true,
    // The remaining node of two has sent this while it had no quorum, and the confirmed failover is about to begin.
    ...(state.needs['sight']?.parts?.includes(nodeKey({ cluster, node })) === true
      ? { delayMs: 2 * MINUTE_MS }
      : {}),
    action: { kind: 'failover', place: nodeKey({ cluster, node }) },
  };
}

/** An owner who has set up watchdog fencing expects no question. */
function unprovenWatchdogText(view: ClusterView | undefined, node: string): string {
  const read = view?.fences.find((each) => each.node === node && each.driver === 'ha-watchdog');
  return read?.power === 'unknown' && read.dueAt === undefined
    ? `. This needs your confirmation, because ${read.detail}`
    : '';
}

/** The sentence after the failover command that names the guests that it leaves down; empty: there are none. */
export function unlistedText(
  { inventory, state, observation }: Pick<Situation, 'inventory' | 'state' | 'observation'>,
  { cluster, node }: Pick<NodeDown, 'cluster' | 'node'>,
): string {
  const view = observation.clusters[cluster];
  const names = (view === undefined ? [] : unlistedGuests(inventory, state, view))
    .filter((guest) => guest.node === node && guest.status !== 'stopped')
    .map(labelWithName);
  return names.length === 0 ? '' : `. Also down, and not protected: ${listed(names)}`;
}

/** Like `nodeDownAlert`, for a guest that waits for the other node of a mutual pair. */
export function silentPeerAlert(decision: Decision): Pick<Alert, 'title' | 'replacesDown' | 'action'> {
  return {
    title: `guests on ${decision.current?.node ?? 'this node'} wait for your confirmation`,
    replacesDown: true,
    action: { kind: 'failover', place: stoppingGate(decision)?.confirms ?? '' },
  };
}

/** It is news that a confirmed failover has ended without this guest, and its next step has changed. */
export function leftBehind(
  { fenceConfirmed, containers, recoveries = [] }: Situation['state'],
  down: NodeDown,
): Pick<Alert, 'parts'> {
  const confirmedAt = fenceConfirmed[nodeKey(down)]?.at ?? Infinity;
  const haveOthersMoved = Object.values(containers).some(
    ({ lastFailoverAt }) => (lastFailoverAt ?? 0) > confirmedAt,
  );
  return haveOthersMoved && !recoveries.some(({ place }) => place === nodeKey(down))
    ? { parts: ['left behind'] }
    : {};
}

/** The data loss of an old backup can be accepted from the phone. */
export function oldBackupButton({ cluster, node }: NodeDown, decision: Decision): Pick<Alert, 'action'> {
  return tooOldBackup(decision) === undefined
    ? {}
    : { action: { kind: 'failover', place: nodeKey({ cluster, node }) } };
}
