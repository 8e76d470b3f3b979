/** Finds problems with a guest's copies: contradictory lineage lines, and unreadable copies. Pure. */

import { guestLabel, type GuestKind } from '../../model/cluster/guest-kind.ts';
import {
  detailOf,
  detailOfCopy,
  detailsAt,
  detailsInVmidFamily,
  guestsAt,
  guestsInVmidFamily,
  lineAt,
  listedAt,
} from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, GuestDetail, Observation } from '../../model/cluster/observation.ts';
import { isRetired, lineageMatchesGuest } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { advice, type Advice } from '../../util/advice.ts';
import {
  isCopyVmid,
  isVmidOfGuest,
  mayHaveVmid,
  entriesOnCopyVmids,
  isSameLocation,
} from './clusters-and-vmids.ts';
import { deletionAdvice, isHalfRestored } from './half-restored.ts';
import {
  adoptStep,
  identifiersOf,
  identifyGuest,
  matchesIdentifiers,
  isDismissed,
  type Place,
  type Subject,
} from './identity.ts';
import { copyOfKey } from './names.ts';
import { lowestEpochOf, mayBeLaterCopyVmid } from './next-copy.ts';

/** The inventory and the lineage lines must agree on the vmid, and no other guest's line may claim that vmid. */
export function driftProblems(
  guest: ProtectedGuest,
  observation: Observation,
  found: readonly Copy[],
): string[] {
  const { name, cluster: home } = guest;
  const problems: string[] = [];
  const copies = found.filter((i) => i.epoch > 0);
  const taken = found.some((i) => i.cluster === home && i.vmid === guest.vmid);
  const originals = new Set<number>();
  const ownVmid = String(guest.vmid);
  for (const { cluster, lineages } of Object.values(observation.clusters))
    for (const { node, vmid, line, type } of lineages) {
      // Every guest passes over all lines, so those that cannot concern it are not parsed.
      const mayConcern =
        line.container === name || line.supersedes.includes(ownVmid) || isVmidOfGuest(guest, cluster, vmid);
      if (!mayConcern || !lineageMatchesGuest(line, { cluster, node, vmid })) continue;
      const before = copyOfKey(line.supersedes, cluster);
      if (line.container === name) {
        if (before?.epoch === 0) originals.add(before.vmid);
      } else if (before?.vmid === guest.vmid && before.cluster === home && !taken)
        problems.push(
          `${guestLabel({ ...guest, type })} was replaced by a copy of ${line.container} (${guestLabel({ vmid, type })} on ${node}); was ${line.container} renamed in the inventory?`,
        );
      else if (cluster === home && isVmidOfGuest(guest, cluster, vmid))
        problems.push(
          `${guestLabel({ vmid, type })} on ${node}, which the inventory assigns to ${name}, is a copy of ${line.container}; was ${line.container} renamed in the inventory?`,
        );
    }
  const message = originals.size > 0 ? [...originals] : copies.map((i) => i.vmid);
  // An adopted guest may have any vmid.
  const isAdopted = (copy: Copy): boolean =>
    observation.clusters[copy.cluster]?.lineages.some(
      ({ vmid, line }) => vmid === copy.vmid && line.adopted === guest.vmid,
    ) === true;
  const ours =
    originals.size > 0
      ? originals.has(guest.vmid)
      : copies.every((i) => i.vmid === guest.vmid || mayHaveVmid(guest, i.cluster, i.vmid) || isAdopted(i));
  const type = copies[0]?.type;
  if (copies.length > 0 && !ours)
    problems.push(
      `the inventory lists ${name} as ${guestLabel({ ...guest, type })}, but the notes of its copies refer to ${message.map((vmid) => guestLabel({ vmid, type })).join(', ')}; correct its vmid in the inventory`,
    );
  return problems;
}

/**
 * Finds guests with an unreadable description on vmids reserved for this guest's copies: each may be a later copy. Tags
 * prove nothing: lists drop them five minutes after a node failure, and an operator can remove them.
 */
export function unreadableConfigProblems(
  guest: ProtectedGuest,
  view: ClusterView,
  {
    observation,
    found,
    known,
    type,
  }: {
    observation: Observation;
    found: readonly Copy[];
    known: Copy | null;
    type: GuestKind;
  },
): string[] {
  const { cluster } = view;
  const highest = Math.max(0, ...found.map((i) => i.epoch));
  const listed = [
    ...entriesOnCopyVmids(guest, cluster, view, { at: guestsAt, like: guestsInVmidFamily }).filter(
      (g) => g.type === type,
    ),
    ...view.unread.filter((g) => isCopyVmid(guest, cluster, g.vmid)),
  ];
  const unread = new Map(
    listed
      .filter(
        (g) => !found.some((i) => isSameLocation(i, { ...g, cluster })) && detailOf(view, g) === undefined,
      )
      .map((g) => [`${g.node}/${g.vmid}`, g]),
  );
  if (unread.size === 0) return [];
  const superseded = supersededLocations(guest.name, observation);
  return [...unread.values()].flatMap(({ node, vmid }) => {
    const before = superseded.some((copy) => isSameLocation(copy, { cluster, node, vmid }));
    const what = `${guestLabel({ vmid, type })} on ${node}`;
    // In another cluster the vmid does not indicate the copy's epoch.
    if (cluster !== guest.cluster)
      return before
        ? []
        : [
            `${what} in cluster ${cluster} may be a newer copy of ${guest.name}, and its config cannot be read`,
          ];
    // After one round through the list, later epochs take the same vmids again.
    const older =
      (lowestEpochOf(guest, cluster, vmid) ?? 0) <= highest &&
      (before || !mayBeLaterCopyVmid(guest, view, { vmid, highest, known: known !== null }));
    return older ? [] : [`${what} may be a newer copy of ${guest.name}, and its config cannot be read`];
  });
}

/** The copies that the guest's lineage lines name as superseded. */
function supersededLocations(
  name: string,
  observation: Observation,
): { cluster: string; node: string; vmid: number }[] {
  return Object.values(observation.clusters).flatMap(({ cluster, lineages }) =>
    lineages.flatMap(({ line }) =>
      line.container === name ? (copyOfKey(line.supersedes, cluster) ?? []) : [],
    ),
  );
}

/**
 * Finds guests without a matching lineage line on vmids reserved for this guest's copies. Each may be a copy whose
 * notes were edited, one that predates a rename of the cluster in the inventory, or one that another ProxWarden host is
 * creating. A guest with a different MAC address is unrelated. `next` is the part of `text` that an operator does first.
 */
export function missingLineageProblems(
  subject: Subject,
  view: ClusterView,
  found: readonly Copy[],
  { makers, type: ours }: { readonly makers: boolean; readonly type: GuestKind },
): { readonly text: string; readonly next: Advice; readonly isPartial?: true }[] {
  const { guest, observation } = subject;
  const { cluster } = view;
  const home = cluster === guest.cluster;
  const entries = entriesOnCopyVmids(guest, cluster, view, { at: detailsAt, like: detailsInVmidFamily });
  return entries.flatMap((detail) => {
    const { node, vmid, type } = detail;
    if ((type ?? 'lxc') !== ours || found.some((i) => isSameLocation(i, { cluster, node, vmid }))) return [];
    // Lines of other guests and of migrated copies are already reported as drift; in other clusters they don't matter.
    const line = lineAt(view, detail);
    if (
      line !== undefined &&
      (line.container !== guest.name || line.vmid === vmid) &&
      line.cluster === view.cluster
    )
      return [];
    const label = guestLabel({ vmid, type });
    if (isHalfRestored(detail)) {
      const next = deletionAdvice(detail, vmid === guest.vmid);
      return makers
        ? []
        : {
            text: `${label} is being created on ${node}, possibly by another ProxWarden host`,
            next,
            isPartial: true,
          };
    }
    // In another cluster any guest may have the original's vmid, so only the MAC addresses identify a copy.
    const known = identifiersOf(subject);
    if (known.macs.length === 0 ? vmid === guest.vmid : !matchesIdentifiers(detail, known)) return [];
    if (isDismissed(subject, { cluster, vmid })) return [];
    const next = strayCopyAdvice(subject, found, { ...detail, cluster });
    const what = home
      ? `has a vmid that is reserved for copies of ${guest.name}`
      : `in cluster ${cluster} may be a copy of ${guest.name}`;
    if (
      line?.container === guest.name &&
      line.vmid === vmid &&
      observation.clusters[line.cluster] === undefined
    ) {
      const undo = `if you renamed the cluster ${line.cluster} in the inventory, change its name back`;
      const text = `${label} on ${node} ${what}, but its notes name the cluster ${line.cluster}`;
      return { text, next: advice`${undo}. Without a rename: ${next}` };
    }
    return {
      text: `${label} on ${node} ${what}, but its notes have no valid lineage line`,
      next,
    };
  });
}

/** Adopting a guest discards the data of all other copies, so that is never advised for one that was superseded. */
function strayCopyAdvice(subject: Subject, found: readonly Copy[], stray: GuestDetail & Place): Advice {
  const { guest, observation } = subject;
  const [newest] = found.filter(({ phase }) => phase !== 'restored').toSorted((a, b) => b.epoch - a.epoch);
  const isRunning = (copy: Copy): boolean =>
    (detailOfCopy(observation, copy)?.status ??
      listedAt(observation.clusters[copy.cluster], copy)?.status) === 'running';
  if (newest !== undefined && isRunning(newest) && identifyGuest(subject, newest, true) !== 'unrelated')
    return advice`delete it, or run ${adoptStep(guest, newest)} to have it left alone`;
  return isRetired(stray) && stray.status !== 'running'
    ? 'keep it stopped, because a newer copy has replaced it'
    : advice`if it is the current copy, run ${adoptStep(guest, stray)}`;
}

/**
 * Problems specific to `same-vmid`, where only a lineage line distinguishes the original from its copies. An unreadable
 * config is therefore ambiguous unless the state records which copy was there.
 */
export function sameVmidProblems(
  guest: ProtectedGuest,
  view: ClusterView | undefined,
  known: Copy | null,
  { type, taken }: { readonly type: GuestKind; readonly taken: boolean },
): string[] {
  const { name, cluster, vmid, failover } = guest;
  const ref = view && guestsAt(view, vmid).find((g) => g.type === type);
  if (view === undefined || ref === undefined || taken) return [];
  if (detailOf(view, ref) !== undefined) return [];
  const isKnownLocation = known !== null && isSameLocation(known, { cluster, node: ref.node, vmid });
  const isUnreachable = !apiResponds(view, ref.node);
  return failover.identity === 'same-vmid' && !isKnownLocation && isUnreachable
    ? [
        `${guestLabel(ref)} on ${ref.node} may be the original of ${name} or a newer copy with the same vmid; its config cannot be read, and ProxWarden has no record of it on that node`,
      ]
    : [];
}
