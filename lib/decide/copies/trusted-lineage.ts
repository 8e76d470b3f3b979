/**
 * Decides which lineage lines are trusted. A line is text in a guest's notes, so anyone who may edit the notes of any
 * guest can forge one. A line counts only on the guest that it describes, and only if that guest can be a copy: a copy
 * keeps its original's MAC addresses, and takes a vmid from the entry's list. Pure.
 */

import { guestLabel, type GuestKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, lineagesNaming } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { lineageMatchesGuest, type Lineage } from '../../model/copies/lineage.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { isSameVmid, mayHaveVmid } from './clusters-and-vmids.ts';
import { identifiersOf, identifyGuest, matchesIdentifiers, isDismissed, type Subject } from './identity.ts';

export interface LineageClaim {
  readonly cluster: string;
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
  readonly line: Lineage;
}

type Cached = Subject['record'];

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
  for (const view of Object.values(observation.clusters))
    for (const { node, vmid, line, type } of lineagesNaming(view, guest.name)) {
      const { cluster } = view;
      if (!lineageMatchesGuest(line, { cluster, node, vmid })) continue;
      const claim = { cluster, node, vmid, type, line };
      const subject = { guest, observation, record: cached };
      if (isDismissed(subject, claim) && identifyGuest(subject, claim, true) === 'unrelated') continue;
      const doubt = all ? null : whyUntrusted(claim, subject);
      if (doubt === null) believed.push(claim);
      else
        doubts.push(
          `the notes of ${guestLabel({ vmid, type })} on ${cluster === guest.cluster ? node : nodeKey({ cluster, node })} mark it as a copy of ${guest.name} (generation ${line.epoch}), but are not trusted because ${doubt}`,
        );
    }
  return { believed, doubts };
}

/** Why a guest cannot be the copy that its notes claim, with the fix; null: it can. */
function whyUntrusted(claim: LineageClaim, subject: Subject): string | null {
  const { guest, observation, record } = subject;
  const { cluster, vmid, line } = claim;
  // A recorded copy stays on record, and needs proof, even if an operator has changed its interfaces since.
  const isRecorded = [record?.current, record?.attempts.at(-1), ...(record?.known?.copies ?? [])].some(
    (known) => known != null && known.epoch === line.epoch && isSameVmid(known, claim),
  );
  if (isRecorded || (isSameVmid(guest, claim) && line.epoch < (record?.current?.epoch ?? 0))) return null;
  const detail = detailOfCopy(observation, claim);
  const known = identifiersOf(subject);
  if (detail !== undefined && detail.macs.length > 0 && known.macs.length > 0)
    return matchesIdentifiers(detail, known)
      ? null
      : `its MAC is ${detail.macs.join(', ')} while ${guest.name} has ${known.macs.join(', ')}; remove the lineage line from its notes, or add its MAC to macs: in the inventory`;
  return mayHaveVmid(guest, cluster, vmid)
    ? null
    : `${vmid} is not in failover.vmids, and no MAC address identifies it; remove the lineage line from its notes, or add the MAC of ${guest.name} to macs: in the inventory`;
}
