/**
 * Finds out what the guest on the container's own vmid is. It is the original, until the container has come home:
 * then a later copy has that vmid, and its line says so. If that line can't be read, or has been edited away, the
 * copy must not pass for the original: the copies before or after it would count as newer. Pure.
 */
import { guestLabel, storedKind } from '../../model/cluster/guest-kind.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { isRetired } from '../../model/copies/lineage.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import type { GuestView, Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { isSameLocation } from './clusters-and-vmids.ts';

export interface OwnVmidInput {
  readonly guest: ProtectedGuest;
  readonly observation: Observation;
  /** The guest with that vmid, whose line is not known. */
  readonly occupant: Pick<GuestView, 'node' | 'vmid' | 'type'>;
  /** The highest epoch of all known lines. */
  readonly highest: number;
  /** The copies that other copies' lines name as having taken over from them (`next`). */
  readonly named: readonly Copy[];
  /** MAC addresses that only copies of the container have; empty: not known. */
  readonly macs: ReadonlySet<string>;
}

export interface OwnVmidOccupant {
  /** The copy that the guest is; null: it is none, and is left alone. */
  readonly is: Copy | null;
  /** Why that is not certain; null: it is. */
  readonly doubt: string | null;
}

/** Identifies the guest, as far as that is possible. */
export function identifyOwnVmidOccupant(input: OwnVmidInput): OwnVmidOccupant {
  const { guest, observation, occupant, highest, named } = input;
  const at = { cluster: guest.cluster, node: occupant.node, vmid: occupant.vmid, ...storedKind(occupant) };
  const original = { ...at, epoch: 0, phase: 'original', since: 0, operation: null } as const;
  const what = `${guestLabel(at)} on ${at.node}`;
  const detail = detailOf(observation.clusters[at.cluster], occupant);
  // During its restore a copy has the notes of the guest that it replaces, or none.
  if (detail?.lock === 'create' && highest > 0)
    return { is: null, doubt: `${what} is being made right now, perhaps by another runner` };
  const [latest] = [...named, ...(detail === undefined ? copiesKnownFromBackups(input) : [])]
    .filter((copy) => copy.epoch > highest)
    .toSorted((a, b) => b.epoch - a.epoch || b.since - a.since);
  if (latest === undefined) return { is: original, doubt: null };
  if (detail === undefined && isSameLocation(latest, at)) return { is: latest, doubt: null };
  if (detail === undefined)
    return {
      is: original,
      doubt: `${what} may be a later copy of ${guest.name}, since there has been one of epoch ${latest.epoch}, and its notes can't be read`,
    };
  // The copy that comes home has not replaced the original yet.
  if (isRetired(detail)) return { is: original, doubt: null };
  return {
    is: null,
    doubt: `${what} is a later copy of ${guest.name} (epoch ${latest.epoch}), and its notes do not say what it is`,
  };
}

/** Lines of started copies that are known from their backups. A backup holds the line that its copy had. */
function copiesKnownFromBackups({ guest, observation, macs }: OwnVmidInput): Copy[] {
  return observation.backups.flatMap(({ archived, vmid: of }) => {
    const line = archived?.lineage;
    const ours = macs.size === 0 || archived?.macs.some((mac) => macs.has(mac)) === true;
    // A line that has come with an archive says nothing about the guest that was backed up.
    if (line?.container !== guest.name || line.vmid !== of || line.phase !== 'live' || !ours) return [];
    const { cluster, node, vmid, epoch, phase, at: since, operation } = line;
    return [{ cluster, node, vmid, epoch, phase, since, operation }];
  });
}
