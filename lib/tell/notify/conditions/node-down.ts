/** The alert for a failed node whose guests wait for an operator. Pure. */

import { unlistedGuests } from '../../../decide/alerts/unlisted-guests.ts';
import { createdAtByHostClock } from '../../../decide/backups/clocks.ts';
import { gateCause, stoppingGate, tooOldBackup } from '../../../decide/gate.ts';
import { knownOffline } from '../../../decide/health/verdict.ts';
import { isShutDown } from '../../../decide/nodes/shutdown.ts';
import { mayHaveWrittenUntil } from '../../../decide/nodes/unreachable-since.ts';
import { MAX_READ_AGE_MS } from '../../../decide/proof/evidence.ts';
import { failOver, ifFailed } from '../../../decide/remedies/failed-node.ts';
import { losslessRecovery } from '../../../decide/remedies/shared-disks.ts';
import type { NodeDown } from '../../../decide/requests/node-down.ts';
import type { About } from '../../../model/about.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { Decision, FailoverAction } from '../../../model/decision.ts';
import type { Target } from '../../../model/inventory/inventory.ts';
import { labelWithName } from '../../../model/rehearsal.ts';
import type { Situation } from '../../../model/situation.ts';
import { subjectsOf } from '../../../model/steps/remedy.ts';
import { advice, type Advice } from '../../../util/advice.ts';
import { counted, listed } from '../../../util/text.ts';
import { MINUTE_MS, formatMoment, formatSpan } from '../../../util/units.ts';
import { worded, type Alert } from '../facts/notices.ts';

/** One guest's part of the alert. All guests of the node share the title and command, so they form one message. */
export function nodeDownAlert(
  { inventory, state, observation, now }: Situation,
  { cluster, node, requested }: NodeDown,
  guest: string,
  { from, backupAt, fence }: FailoverAction,
): Pick<Alert, 'title' | 'about' | 'text' | 'next' | 'action' | 'delayMs'> {
  const isAmbiguous = Object.keys(state.lastSeenOnline).some(
    (place) => place.endsWith(`/${node}`) && place !== nodeKey({ cluster, node }),
  );
  const effect = inventory.mutual !== undefined && fence.length > 0 ? ', which powers it off' : '';
  const steps = advice`${failOver({ inventory, observation }, { cluster, node }, { isQualified: isAmbiguous })}${effect}`;
  const { about, next } = failedNode(state, { cluster, node }, steps);
  const news =
    state.needs[`container ${guest}`]?.about?.obstacle === 'backup' ? 'the backup storage is back; ' : '';
  const lostMs = Math.max(mayHaveWrittenUntil(state, inventory, from, now) - (backupAt ?? now), 0);
  const loss = `a failover would lose ${formatSpan(lostMs)} of data (backup from ${formatMoment(backupAt ?? now, now)})`;
  return {
    title: `${node} is down (${counted(requested.length, 'guest')})`,
    about: { ...about, lostMs, backupAt: backupAt ?? undefined, omitted: [loss] },
    text: [`${news}${loss}`, ...losslessRecovery({ inventory, state, observation }, from, [guest])].join(
      '; ',
    ),
    next:
      advice`${next}${unprovenWatchdogText(observation.clusters[cluster], node)}${unlistedText({ inventory, state, observation }, { cluster, node })}` ??
      undefined,
    ...delayIfReported(state, { cluster, node }),
    action: { kind: 'failover', place: nodeKey({ cluster, node }) },
  };
}

/** The remaining node of two has reported the other while it had no quorum, and the confirmed failover is about to begin. */
function delayIfReported({ needs }: Situation['state'], target: Target): Pick<Alert, 'delayMs'> {
  return needs['sight']?.parts?.includes(nodeKey(target)) === true ? { delayMs: 2 * MINUTE_MS } : {};
}

/** The title and the advice for a node that is offline. `steps`: the way to continue without it. */
export function failedNode(
  state: Situation['state'],
  target: Target,
  steps: Advice | null,
  condition = 'If it has failed',
): {
  readonly about: { readonly kind: 'node-down' | 'node-shut-down'; readonly name: string };
  readonly next: Advice | null;
} {
  const name = nodeKey(target);
  const [kind, first] = isShutDown(state, name)
    ? (['node-shut-down', `power on ${target.node}`] as const)
    : (['node-down', `check the power and network cable of ${target.node}`] as const);
  return {
    about: { kind, name },
    next: advice`${first}${ifFailed(advice`. ${condition}, ${steps}`) ?? ''}`,
  };
}

/** The node that `failedNode` has named. */
export function failedNodeOf(about: Alert['about']): string | undefined {
  return about?.kind === 'node-down' || about?.kind === 'node-shut-down' ? about.name : undefined;
}

type Blocked = Pick<Alert, 'about' | 'text' | 'next' | 'delayMs'>;

/** Whatever prevents the failover from an offline node, that node's return brings the guest back without loss. */
export function withFailedNode<T extends Blocked>(
  { inventory, observation, state, now }: Situation,
  decision: Decision,
  why: T,
): T {
  const { current } = decision;
  if (current === null || why.about != null || !knownOffline(observation, current.cluster, current.node))
    return why;
  // That gate's advice begins with the node's return.
  if (stoppingGate(decision)?.gate === 'outdated')
    return { ...why, about: failedNode(state, current, null).about };
  // A node that was powered off on purpose is not to be powered on in passing.
  const { fences = [], at = now } = observation.clusters[current.cluster] ?? {};
  const isOff = fences.some(({ node, power }) => node === current.node && power === 'off');
  const isAboutNode = subjectsOf(why.next).includes(nodeKey(current));
  const { about, next } = failedNode(state, current, null);
  const first = advice`${next}${why.next === undefined ? '' : advice`. If it stays down, ${why.next}`}`;
  // The advised command accepts the age of that backup, so a failover is possible.
  const old = observation.backups.find(({ volid }) => volid === tooOldBackup(decision)?.volid);
  const lostMs = old && Math.max(mayHaveWrittenUntil(state, inventory, current, now) - old.at, 0);
  // The poll during which quorum returns can be too slow for a proof, and the next one has no such obstacle.
  const isStale = stoppingGate(decision)?.gate === 'proof' && now - at > MAX_READ_AGE_MS;
  return {
    ...why,
    ...(isStale ? delayIfReported(state, current) : {}),
    about: {
      ...about,
      ...(isAboutNode
        ? awaitingProof(observation, decision)
        : { obstacle: stoppingGate(decision)?.gate, lostMs, backupAt: old?.at }),
    },
    ...(isOff || (isAboutNode && about.kind === 'node-down') || first === null ? {} : { next: first }),
  };
}

/** The evidence is about the node, so its guests share it. Their newest backups show what a failover would lose. */
function awaitingProof(
  { backups }: Situation['observation'],
  decision: Decision,
): Pick<About, 'omitted' | 'backupAt'> {
  const { cluster, vmid } = decision.current ?? {};
  const { summary } = gateCause(stoppingGate(decision), 'unproven') ?? {};
  const own = backups.filter(
    (each) => each.cluster === cluster && each.vmid === vmid && each.unfinished === null,
  );
  return {
    ...(summary === undefined ? {} : { omitted: [`${summary} because `] }),
    ...(own.length === 0 ? {} : { backupAt: Math.max(...own.map(createdAtByHostClock)) }),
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
export function silentPeerAlert(decision: Decision): Pick<Alert, 'title' | 'about' | 'action'> {
  return {
    ...worded(null, { kind: 'awaits-confirmation', name: decision.current?.node ?? 'this node' } as const),
    action: { kind: 'failover', place: stoppingGate(decision)?.confirms ?? '' },
  };
}

/** The data loss of an old backup can be accepted from the phone. */
export function oldBackupButton({ cluster, node }: NodeDown, decision: Decision): Pick<Alert, 'action'> {
  return tooOldBackup(decision) === undefined
    ? {}
    : { action: { kind: 'failover', place: nodeKey({ cluster, node }) } };
}
