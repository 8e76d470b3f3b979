/** A copy is stranded if an operator has deleted or moved its config since its node failed. Its disks have stayed there. */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';
import { Copy } from '../decision.ts';

export const StrandedCopy = z.object({
  /** On the node where it last ran. */
  copy: Copy,
  /**
   * The node that has its config now, and has not run it; null: the config is deleted. `onboot` null: a read has
   * failed or a task is running, so the guest may have been migrated or started.
   */
  movedTo: z.object({ node: z.string(), onboot: z.boolean().nullable() }).nullable(),
});
export type StrandedCopy = Immutable<z.infer<typeof StrandedCopy>>;

interface View {
  readonly stranded?: readonly StrandedCopy[] | undefined;
}

/** The view's entry for the copy at this place; undefined: it is not stranded. */
export function strandedAt(
  view: View | undefined,
  place: Pick<Copy, 'node' | 'vmid'> | null,
): StrandedCopy | undefined {
  return view?.stranded?.find(({ copy }) => copy.node === place?.node && copy.vmid === place.vmid);
}

/** The same, in whichever cluster the copy is. */
export function strandedCopy(
  { clusters }: { readonly clusters: Readonly<Record<string, View>> },
  copy: Pick<Copy, 'cluster' | 'node' | 'vmid'> | null,
): StrandedCopy | undefined {
  return strandedAt(clusters[copy?.cluster ?? ''], copy);
}
