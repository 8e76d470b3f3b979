/** Detects a view that lacks a guest's current copy because its config database has missed a failover. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOf, guestsAt, lineagesAt, listedAt } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import {
  missedFailoversIn,
  outdatedAt,
  outdatedCopy,
  type OutdatedEntry,
} from '../../model/cluster/outdated-view.ts';
import { strandedAt } from '../../model/cluster/stranded.ts';
import { STANDBY_TAG, standbyVmids } from '../../model/copies/standby.ts';
import type { Gate, Copy } from '../../model/decision.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { fail } from '../gate.ts';

/**
 * The nodes that have missed the failover to a guest's current copy. Before a poll has recorded them, they are the
 * nodes that have not responded since before that failover.
 */
export function nodesThatMissedFailover(
  { current, missedBy: recorded }: Pick<GuestState, 'current' | 'missedBy'>,
  { clusters, silent, lastSeenOnline }: Pick<State, 'clusters' | 'silent' | 'lastSeenOnline'>,
): string[] {
  if (current === null || current.epoch === 0) return [];
  if (recorded?.epoch === current.epoch) return recorded.nodes;
  const others = (clusters[current.cluster]?.nodes ?? []).filter(({ name }) => name !== current.node);
  return others.flatMap(({ name }) => {
    const place = nodeKey({ cluster: current.cluster, node: name });
    const wasOffline =
      (silent[place]?.since ?? Infinity) <= current.since || lastSeenOnline[place] === undefined;
    return wasOffline ? [name] : [];
  });
}

/** The recorded copies that a view lacks. A `lost` one still needs a check that nobody has deleted it on purpose. */
export function findOutdatedEntries(
  view: ClusterView,
  {
    inventory,
    observation,
    state,
  }: { inventory: Pick<Inventory, 'guests'>; observation: Pick<Observation, 'clusters'>; state: State },
): OutdatedEntry[] {
  if (view.via === null || !view.quorate || view.standalone) return [];
  const online = view.nodes.filter((node) => node.online).map(({ name }) => name);
  const epochs = liveEpochs(observation);
  return Object.entries(state.containers).flatMap(([container, record]): OutdatedEntry[] => {
    const { current: copy } = record;
    // An equal or higher epoch in a cluster always overrides the state.
    if (copy?.cluster !== view.cluster || (epochs.get(container) ?? 0) >= copy.epoch) return [];
    if (strandedAt(view, copy) !== undefined) return [];
    const original = inventory.guests[container]?.vmid ?? copy.vmid;
    if (hasConfig(view, copy, original)) return [];
    const missed = nodesThatMissedFailover(record, state);
    if (online.every((node) => missed.includes(node))) return [{ container, copy, cause: 'missed' }];
    // A node that has just failed is still listed as online. Its config is then unread, not lost.
    const isUnread = !apiResponds(view, copy.node) && listedAt(view, copy) !== undefined;
    return online.includes(copy.node) && !isUnread ? [{ container, copy, cause: 'lost' }] : [];
  });
}

/** The highest epoch of each guest, by the lineage lines of copies that have taken over. */
function liveEpochs({ clusters }: Pick<Observation, 'clusters'>): Map<string, number> {
  const epochs = new Map<string, number>();
  for (const { cluster, lineages } of Object.values(clusters))
    for (const { vmid, line } of lineages)
      if (line.phase === 'live' && line.cluster === cluster && line.vmid === vmid)
        epochs.set(line.container, Math.max(line.epoch, epochs.get(line.container) ?? 0));
  return epochs;
}

/** Whether the config at the copy's vmid can be taken for the copy's own, although its lineage line was not read. */
function hasConfig(view: ClusterView, copy: Copy, original: number): boolean {
  const [guest] = guestsAt(view, copy.vmid);
  if (guest === undefined) return false;
  // Only these vmids had a config before the failover.
  if (copy.vmid !== original && !standbyVmids(original).includes(copy.vmid)) return true;
  if (!apiResponds(view, guest.node)) return guest.node !== copy.node;
  const isStandby = guest.tags.includes(STANDBY_TAG) || detailOf(view, guest)?.standby !== undefined;
  return guest.node === copy.node && !isStandby && lineagesAt(view, copy.vmid).length === 0;
}

/**
 * Whether this is a recorded copy of which an outdated view has no config at all, so that nothing there can start it.
 */
export function hasNoConfig(view: ClusterView, copy: Pick<Copy, 'node' | 'vmid'>): boolean {
  return outdatedAt(view, copy) !== undefined && listedAt(view, copy) === undefined;
}

/** Whether the copy's node is online, but cannot run it or back it up, because its config is lost or deleted. */
export function isConfigGone(view: ClusterView | undefined, copy: Copy | null): boolean {
  if (copy === null) return false;
  const isDeleted = strandedAt(view, copy)?.movedTo === null;
  return outdatedAt(view, copy)?.cause === 'lost' || (isDeleted && apiResponds(view, copy.node));
}

/** Whether a recorded copy runs without its config. Only then is an older copy that runs not the only one. */
export function runsWithoutConfig({ clusters }: Observation, { copy }: OutdatedEntry): boolean {
  return (
    clusters[copy.cluster]?.nodes.find(({ name }) => name === copy.node)?.netstat?.includes(copy.vmid) ===
    true
  );
}

/** What has happened, as a sentence. */
export function outdatedText(view: ClusterView, { container, copy, cause, disks }: OutdatedEntry): string {
  const current = `${guestLabel(copy)} on ${copy.node}`;
  if (cause === 'missed')
    return `${onlineNodesText(view)} missed the failover of ${container} and has outdated configs; the current copy is ${current}, which is offline`;
  const remains =
    disks === undefined ? 'its disks could not be listed' : `its disks remain (${disks.join(', ')})`;
  return `the config of the current copy, ${current}, is missing, probably overwritten by an outdated config database; ${remains}`;
}

export function onlineNodesText({ nodes }: ClusterView): string {
  return listed(nodes.filter(({ online }) => online).map(({ name }) => name));
}

/**
 * The gate against any change to a guest whose current copy, or whose whole cluster, is seen through an outdated
 * database.
 */
export function outdatedGate(observation: Observation, current: Copy | null): Gate | null {
  const view = observation.clusters[current?.cluster ?? ''];
  const entry = outdatedCopy(observation, current) ?? missedFailoversIn(view)[0];
  if (view === undefined || entry === undefined) return null;
  return fail(
    'outdated',
    outdatedText(view, entry),
    advice`recover ${entry.container} first; ${proxwarden('status', entry.container)} shows how`,
  );
}
