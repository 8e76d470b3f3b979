/** A view from a config database that has missed a failover (PROXMOX.md, “Outdated config database”). */
import * as z from 'zod';
import { Incarnation } from './decision.ts';

/** The nodes that were offline when the copy of `epoch` took over, and have not received its config since. */
export const MissedBy = z.object({ epoch: z.number().int(), nodes: z.array(z.string()) });

/** A guest's current copy that the state has recorded and the view lacks. */
export const Outdated = z.object({
  container: z.string(),
  copy: Incarnation,
  /**
   * `missed`: no node of the quorum saw the failover, so an offline node has newer configs. `lost`: the copy's node is online, but
   * an outdated database has replaced its own.
   */
  cause: z.enum(['missed', 'lost']),
  /** For `lost`: the volumes with the copy's vmid on its node; absent: they could not be listed. */
  disks: z.array(z.string()).optional(),
});
export type Outdated = z.infer<typeof Outdated>;

interface View {
  readonly outdated?: readonly Outdated[] | undefined;
}

/** The view's entry for the copy at this place; undefined: the view is not outdated for it. */
export function outdatedAt(
  view: View | undefined,
  copy: Pick<Incarnation, 'node' | 'vmid'> | null,
): Outdated | undefined {
  return view?.outdated?.find((one) => one.copy.node === copy?.node && one.copy.vmid === copy.vmid);
}

/** The same, in whichever cluster the copy is. */
export function outdatedCopy(
  { clusters }: { readonly clusters: Readonly<Record<string, View>> },
  copy: Pick<Incarnation, 'cluster' | 'node' | 'vmid'> | null,
): Outdated | undefined {
  return outdatedAt(clusters[copy?.cluster ?? ''], copy);
}

/** The entries that show that an offline node has newer configs. Any write here would be lost, or would displace them. */
export function missedIn(view: View | undefined): Outdated[] {
  return view?.outdated?.filter(({ cause }) => cause === 'missed') ?? [];
}
