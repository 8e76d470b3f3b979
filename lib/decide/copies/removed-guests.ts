/**
 * Tracks guests that were failed over and have since been removed from the inventory or set to `mode: off`. ProxWarden
 * still keeps their superseded copies stopped, since it created the duplicates. `forget` ends the tracking. Pure.
 */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { roleOf } from '../../model/copies/guest-role.ts';
import { PROXWARDEN_TAG, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import { StoredGuest } from '../../model/inventory/protected-guest-schema.ts';
import type { State } from '../../model/state/state.ts';
import { addTo, getOwn } from '../../util/lists.ts';
import { clustersOf, isCopyVmid, mayHaveVmid } from './clusters-and-vmids.ts';
import { copiesOf, type Copies } from './find-copies.ts';
import { allCopies } from './find-copies.ts';
import { identifiersOf, whyLeftAlone } from './identity.ts';
import { parseCopyKey } from './names.ts';

export interface TrackedGuest {
  /** The guest's last inventory entry, or one derived from the lineage lines. */
  readonly guest: ProtectedGuest;
  readonly why: 'removed' | 'off';
  readonly copies: Copies;
}

type TrackingState = Pick<State, 'containers' | 'followed' | 'forgotten'>;

/** The clusters of guests that may need tracking, from the state alone. They are polled regardless of the inventory. */
export function trackedClusters(inventory: Pick<Inventory, 'guests'>, state: TrackingState): string[] {
  return storedGuests(inventory, state).flatMap((c) => clustersOf(c, state.containers[c.name]));
}

/** All tracked guests in the observation, sorted by name. Guests with no remaining copy are excluded. */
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

/** Names of guests with no remaining copy: quorate views list none of their vmids. */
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

/** Whether any cluster lists one of the guest's vmids. */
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
 * Whether a superseded copy certainly belongs to this guest. A copy's lineage line proves that. An original has no line
 * and is no longer in the inventory, so the guest's identifiers must be known.
 */
export function isProvenCopy(
  { guest }: TrackedGuest,
  old: Copy,
  observation: Observation,
  state: TrackingState,
): boolean {
  if (old.epoch > 0) return true;
  const subject = { guest, observation, record: state.containers[guest.name] };
  return identifiersOf(subject).macs.length > 0 && whyLeftAlone(subject, old) === null;
}

/** The current copy's status, as its node reports it; null: unknown. */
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

/** The entries that the state keeps of failed-over guests that this inventory omits or ignores. */
export function storedGuests(inventory: Pick<Inventory, 'guests'>, state: TrackingState): ProtectedGuest[] {
  return Object.entries(state.followed).flatMap(([name, entry]) => {
    if (!isTrackable(inventory, name)) return [];
    return StoredGuest.safeParse(entry).data ?? [];
  });
}

/**
 * Lineage lines of copies that have been live, if they are where they were written. Those of rehearsals are left out.
 */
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
 * Derives an entry from the lineage lines for a guest that has none: enough to keep copies stopped, but not to start
 * one.
 */
function guestFromLineages(name: string, lines: readonly Lineage[]): ProtectedGuest {
  const sorted = lines.toSorted((a, b) => a.epoch - b.epoch);
  const originals = lines.map((l) => parseCopyKey(l.supersedes)).filter((key) => key?.epoch === 0);
  return StoredGuest.parse({
    name,
    file: '',
    line: 0,
    cluster: sorted.at(-1)?.cluster ?? '',
    // If no line names the original, no guest is taken to be the original.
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
