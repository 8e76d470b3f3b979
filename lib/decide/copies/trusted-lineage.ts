/**
 * Decides which lineage lines are trusted. A line is text in a guest's notes, so anyone who may edit the notes of any
 * guest can forge one. A line counts only on the guest that it describes, and only if that guest can be a copy: a copy
 * keeps its original's MAC addresses, and takes a vmid from the entry's list. Pure.
 */
import { guestLabel, type GuestKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, detailsAt, lineagesAt } from '../../model/cluster/guest-lookup.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { lineageMatchesGuest, type Lineage } from '../../model/copies/lineage.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { mayHaveVmid } from './clusters-and-vmids.ts';

export interface LineageClaim {
  readonly cluster: string;
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
  readonly line: Lineage;
}

type Cached = Pick<GuestState, 'current' | 'attempt' | 'identity'>;

/**
 * Returns the trusted lines, and a sentence for each line that matches its location but is not trusted. `cached`: the
 * copies recorded in the state. `all`: trusts every line that matches its location.
 */
export function lineageClaims(
  guest: ProtectedGuest,
  observation: Observation,
  cached: Cached | undefined,
  { all = false }: { readonly all?: boolean } = {},
): { readonly believed: readonly LineageClaim[]; readonly doubts: readonly string[] } {
  const believed: LineageClaim[] = [];
  const doubts: string[] = [];
  for (const { cluster, lineages } of Object.values(observation.clusters))
    for (const { node, vmid, line, type } of lineages) {
      if (line.container !== guest.name || !lineageMatchesGuest(line, { cluster, node, vmid })) continue;
      const claim = { cluster, node, vmid, type, line };
      const doubt = all ? null : whyUntrusted(claim, guest, observation, cached);
      if (doubt === null) believed.push(claim);
      else
        doubts.push(
          `the notes of ${guestLabel({ vmid, type })} on ${cluster === guest.cluster ? node : `${cluster}/${node}`} mark it as a copy of ${guest.name} (generation ${line.epoch}), but are not trusted because ${doubt}`,
        );
    }
  return { believed, doubts };
}

/** Why a guest cannot be the copy that its notes claim, with the fix; null: it can. */
function whyUntrusted(
  claim: LineageClaim,
  guest: ProtectedGuest,
  observation: Observation,
  cached: Cached | undefined,
): string | null {
  const { cluster, vmid, line } = claim;
  // ProxWarden created this copy, or it has taken over; an operator may have changed its interfaces since.
  const isRecorded = [cached?.current, cached?.attempt].some(
    (known) =>
      known != null && known.epoch === line.epoch && known.cluster === cluster && known.vmid === vmid,
  );
  if (isRecorded) return null;
  const macs = detailOfCopy(observation, claim)?.macs;
  const known = macsOfCopies(guest, observation, cached);
  if (macs !== undefined && macs.length > 0 && known.size > 0)
    return macs.some((mac) => known.has(mac))
      ? null
      : `its MAC is ${macs.join(', ')} while ${guest.name} has ${[...known].join(', ')}; remove the lineage line from its notes, or add its MAC to macs: in the inventory`;
  return mayHaveVmid(guest, cluster, vmid)
    ? null
    : `${vmid} is not in failover.vmids, and no MAC address identifies it; remove the lineage line from its notes, or add the MAC of ${guest.name} to macs: in the inventory`;
}

/**
 * The MAC addresses that a guest's copies can have, from the inventory, the state, and the occupant of its own vmid.
 * Empty: unknown. (For its backups, see `knownMacs`.)
 */
export function macsOfCopies(
  { macs, cluster: home, vmid, name }: ProtectedGuest,
  observation: Observation,
  cached: Cached | undefined,
): ReadonlySet<string> {
  const view = observation.clusters[home];
  const original =
    view &&
    detailsAt(view, vmid).find(({ node }) => {
      const line = lineagesAt(view, vmid).find((l) => l.node === node)?.line;
      return line === undefined || line.container === name;
    });
  return new Set([...macs, ...(cached?.identity?.macs ?? []), ...(original?.macs ?? [])]);
}
