/** A view from a config database that has missed a failover (docs/dev/proxmox.md, “Outdated config database”). */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';
import { Copy } from '../decision.ts';

/** The nodes that were offline when the copy of `epoch` took over, and have not received its config since. */
export const MissedBy = z.object({ epoch: z.number().int(), nodes: z.array(z.string()) });

/** A guest's current copy that the state has recorded and the view lacks. */
export const OutdatedEntry = z.object({
  container: z.string(),
  copy: Copy,
  /**
   * `missed`: no node of the quorum saw the failover, so an offline node has newer configs. `lost`: the copy's node is
   * online, but an outdated database has replaced its own.
   */
  cause: z.enum(['missed', 'lost']),
  /** For `lost`: the volumes with the copy's vmid on its node; absent: they could not be listed. */
  disks: z.array(z.string()).optional(),
});
export type OutdatedEntry = Immutable<z.infer<typeof OutdatedEntry>>;

interface View {
  readonly outdated?: readonly OutdatedEntry[] | undefined;
}

/** The view's entry for the copy at this place; undefined: the view is not outdated for it. */
export function outdatedAt(
  view: View | undefined,
  copy: Pick<Copy, 'node' | 'vmid'> | null,
): OutdatedEntry | undefined {
  return view?.outdated?.find((entry) => entry.copy.node === copy?.node && entry.copy.vmid === copy.vmid);
}

/** The same, in whichever cluster the copy is. */
export function outdatedCopy(
  { clusters }: { readonly clusters: Readonly<Record<string, View>> },
  copy: Pick<Copy, 'cluster' | 'node' | 'vmid'> | null,
): OutdatedEntry | undefined {
  return outdatedAt(clusters[copy?.cluster ?? ''], copy);
}

/**
 * The entries that show that an offline node has newer configs. Any write here would be lost, or would displace them.
 */
export function missedFailoversIn(view: View | undefined): OutdatedEntry[] {
  return view?.outdated?.filter(({ cause }) => cause === 'missed') ?? [];
}
