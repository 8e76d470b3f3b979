/**
 * Containers that were failed over and that the inventory does not name any more, or ignores (`mode: off`).
 * ProxWarden keeps their superseded copies down all the same, since it made two of one. A person ends that with
 * `forget`. Pure.
 */
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { StoredGuest } from '../../model/inventory/protected-guest-schema.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { copiesOf, type Copies } from './find-copies.ts';
import { parseCopyKey } from './names.ts';
import { PROXWARDEN_TAG, type Lineage } from '../../model/copies/lineage.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { roleOf } from '../../model/copies/guest-role.ts';
import { clustersOf, isCopyVmid, mayHaveVmid } from './clusters-and-vmids.ts';
import { addTo, getOwn } from '../../util/lists.ts';
import { allCopies } from './find-copies.ts';

export interface TrackedGuest {
  /** The container's last entry, or one that was made from the lineage lines. */
  readonly guest: ProtectedGuest;
  readonly why: 'removed' | 'off';
  readonly copies: Copies;
}

type TrackingState = Pick<State, 'containers' | 'followed' | 'forgotten'>;

/** Clusters of containers that may have to be followed, by the state alone. They are looked at whatever the inventory says. */
export function trackedClusters(inventory: Pick<Inventory, 'guests'>, state: TrackingState): string[] {
  return storedGuests(inventory, state).flatMap((c) => clustersOf(c, state.containers[c.name]));
}

/**
 * All followed containers in the observation, by name. Containers of which nothing is left in their cluster are not
 * among them.
 */
export function trackedGuests(
  inventory: Pick<Inventory, 'guests'>,
  observation: Observation,
  state: TrackingState,
): TrackedGuest[] {
  const entries = new Map(storedGuests(inventory, state).map((c) => [c.name, c]));
  const onlyLines = new Set<string>();
  for (const [name, lines] of lineagesByGuest(observation)) {
    if (entries.has(name) || !isTrackable(inventory, name)) continue;
    const named = inventory.guests[name];
    if (named === undefined) onlyLines.add(name);
    entries.set(name, named ?? guestFromLineages(name, lines));
  }
  return [...entries.values()]
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((guest): TrackedGuest[] => {
      const copies = copiesOf(guest, observation, state.containers[guest.name], {
        onlyLines: onlyLines.has(guest.name),
      });
      const newest = Math.max(0, ...allCopies(copies).map(({ epoch }) => epoch));
      const forgotten = state.forgotten[guest.name];
      if (forgotten !== undefined && newest <= forgotten.epoch) return [];
      if (newest === 0 || !hasListedCopy(guest, observation)) return [];
      return [{ guest, why: inventory.guests[guest.name] ? 'off' : 'removed', copies }];
    });
}

/** Names of containers of which nothing is left: a quorate view lists no guest with any of their vmids. */
export function vanishedGuests(
  inventory: Pick<Inventory, 'guests'>,
  observation: Observation,
  state: TrackingState,
): string[] {
  return storedGuests(inventory, state)
    .filter((c) => {
      const clusters = clustersOf(c, state.containers[c.name]);
      const seen = clusters.every((name) => observation.clusters[name]?.quorate === true);
      return seen && !hasListedCopy(c, observation);
    })
    .map((c) => c.name);
}

/** Whether any cluster lists a guest with one of the container's vmids. */
function hasListedCopy(guest: ProtectedGuest, observation: Observation): boolean {
  const { cluster: home, vmid } = guest;
  return Object.values(observation.clusters).some(({ cluster, guests }) => {
    return guests.some(
      (g) =>
        (cluster === home && g.vmid === vmid) ||
        isCopyVmid(guest, cluster, g.vmid) ||
        (g.tags.includes(PROXWARDEN_TAG) && mayHaveVmid(guest, cluster, g.vmid)),
    );
  });
}

/**
 * Whether a superseded copy certainly belongs to this container. A copy has a line that says so. An original has
 * none, and the inventory no longer names it, so it needs a MAC address in common with the current copy.
 */
export function isProvenCopy(
  { copies: { current }, guest }: TrackedGuest,
  old: Copy,
  observation: Observation,
  state: TrackingState,
): boolean {
  if (old.epoch > 0) return true;
  const detail = detailOfCopy(observation, old);
  const macs = current === null ? [] : (detailOfCopy(observation, current)?.macs ?? []);
  const known = new Set([...macs, ...(state.containers[guest.name]?.identity?.macs ?? [])]);
  return detail !== undefined && detail.macs.some((mac) => known.has(mac));
}

/** The current copy's status, as its own node says; null: not known. */
export function currentStatus(
  { copies: { current } }: TrackedGuest,
  observation: Observation,
): string | null {
  return current === null ? null : (detailOfCopy(observation, current)?.status ?? null);
}

function isTrackable(inventory: Pick<Inventory, 'guests'>, name: string): boolean {
  const named = getOwn(inventory.guests, name);
  return named === undefined || named.mode === 'off';
}

function storedGuests(inventory: Pick<Inventory, 'guests'>, state: TrackingState): ProtectedGuest[] {
  return Object.entries(state.followed).flatMap(([name, entry]) => {
    const read = StoredGuest.safeParse(entry);
    return read.success && isTrackable(inventory, name) ? [read.data] : [];
  });
}

/** Lineage lines of copies that have been live, if they are where they were written. Those of rehearsals are left out. */
function lineagesByGuest(observation: Observation): Map<string, Lineage[]> {
  const found = new Map<string, Lineage[]>();
  for (const view of Object.values(observation.clusters))
    for (const { node, vmid, line } of view.lineages)
      if (
        line.phase === 'live' &&
        line.epoch > 0 &&
        roleOf({ node, vmid, tags: [] }, { cluster: view.cluster, line }) === 'copy'
      )
        addTo(found, line.container, line);
  return found;
}

/**
 * Makes an entry from the lineage lines for a container without one: enough to keep copies down, but nothing that
 * would start one.
 */
function guestFromLineages(name: string, lines: readonly Lineage[]): ProtectedGuest {
  const sorted = lines.toSorted((a, b) => a.epoch - b.epoch);
  const originals = lines.map((l) => parseCopyKey(l.supersedes)).filter((key) => key?.epoch === 0);
  return StoredGuest.parse({
    name,
    file: '',
    line: 0,
    cluster: sorted.at(-1)?.cluster ?? '',
    // If no line names the original, no guest passes for it.
    vmid: originals[0]?.vmid ?? sorted[0]?.vmid ?? 0,
    mode: 'protect',
    priority: 100,
    nodes: [],
    require: 'all',
    checks: [],
    intervalMs: 60_000,
    failureThreshold: 3,
    recoveryThreshold: 2,
    macs: [],
    backup: { storage: '', maxAgeMs: 0, beforeFailover: 'never', requireVerified: false, mode: 'auto' },
    failover: {
      auto: false,
      identity: 'new-vmid',
      proof: 'stopped',
      returnRisk: 'refused',
      cooldownMs: 0,
      restoreStorage: '',
      vmids: sorted.map((l) => l.vmid),
      maxAttempts: 1,
      verifyMs: 0,
      restart: 0,
    },
    hooks: { before: [], after: [] },
  });
}
