/**
 * Identifies the occupant of a guest's own vmid. It is the original until a failback gives that vmid to a later copy,
 * whose lineage line shows this. If the line is unreadable or was removed, the copy must not be mistaken for the
 * original: the copies before or after it would count as newer. Pure.
 */

import { guestLabel, storedKind } from '../../model/cluster/guest-kind.ts';
import { backupsNaming, detailOf } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { isRetired } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { isSameLocation } from './clusters-and-vmids.ts';

export interface OwnVmidInput {
  readonly guest: ProtectedGuest;
  readonly observation: Observation;
  /** The guest with that vmid, whose line is not known. */
  readonly occupant: Pick<Copy, 'node' | 'vmid' | 'type'>;
  /** The highest epoch of all known lines. */
  readonly highest: number;
  /** The copies that other copies' lines name as having taken over from them (`next`). */
  readonly named: readonly Copy[];
  /** MAC addresses that only the guest's copies have; empty: unknown. */
  readonly macs: ReadonlySet<string>;
}

export interface OwnVmidOccupant {
  /** The copy that the occupant is; null: it is not a copy, and is left alone. */
  readonly is: Copy | null;
  /** Why that is not certain; null: it is. */
  readonly doubt: string | null;
}

/** Identifies the occupant as far as possible. */
export function identifyOwnVmidOccupant(input: OwnVmidInput): OwnVmidOccupant {
  const { guest, observation, occupant, highest, named } = input;
  const at = { cluster: guest.cluster, node: occupant.node, vmid: occupant.vmid, ...storedKind(occupant) };
  const original = { ...at, epoch: 0, phase: 'original', since: 0, operation: null } as const;
  const what = `${guestLabel(at)} on ${at.node}`;
  const detail = detailOf(observation.clusters[at.cluster], occupant);
  // During its restore a copy has the notes of the guest that it replaces, or none.
  if (detail?.lock === 'create' && highest > 0)
    return { is: null, doubt: `${what} is being created, possibly by another ProxWarden host` };
  const [latest] = [...named, ...(detail === undefined ? copiesKnownFromBackups(input) : [])]
    .filter((copy) => copy.epoch > highest)
    .toSorted((a, b) => b.epoch - a.epoch || b.since - a.since);
  if (latest === undefined) return { is: original, doubt: null };
  if (detail === undefined && isSameLocation(latest, at)) return { is: { ...latest, ...at }, doubt: null };
  if (detail === undefined)
    return {
      is: original,
      doubt: `${what} may be a newer copy of ${guest.name} (generation ${latest.epoch} has existed), and its notes cannot be read`,
    };
  // The failback copy has not replaced the original yet.
  if (isRetired(detail)) return { is: original, doubt: null };
  return {
    is: null,
    doubt: `${what} is a newer copy of ${guest.name} (generation ${latest.epoch}), but its notes have no valid lineage line`,
  };
}

/** Started copies that are known from their backups, since a backup contains its copy's lineage line. */
function copiesKnownFromBackups({ guest, observation, macs }: OwnVmidInput): Copy[] {
  return backupsNaming(observation, guest.name).flatMap(({ archived, vmid: of }) => {
    const line = archived?.lineage;
    const ours = macs.size === 0 || archived?.macs.some((mac) => macs.has(mac)) === true;
    // A line inherited from a restored archive does not describe the guest that was backed up.
    if (line?.vmid !== of || line.phase !== 'live' || !ours) return [];
    const { cluster, node, vmid, epoch, phase, at: since, operation } = line;
    return [{ cluster, node, vmid, epoch, phase, since, operation }];
  });
}
