/**
 * What the state remembers of a guest's identity, for the time when a config is unreadable or has been edited. Earlier
 * releases drop this record. The next run then rebuilds it from `identity`, the lineage lines and the configs.
 */

import * as z from 'zod';
import { Copy } from '../decision.ts';
import { Lineage } from './lineage.ts';

const Place = z.object({ cluster: z.string(), vmid: z.number().int() });

/** A guest on one of the protected guest's vmids that does not match it. */
export const Mismatch = Place.extend({
  macs: z.array(z.string()).readonly(),
  readAt: z.number(),
  /** It is a recorded copy whose identifiers were changed; absent: it is another guest. */
  isAltered: z.literal(true).optional(),
  /** An operator has adopted another guest since, so this one no longer counts as a copy. */
  isDismissed: z.literal(true).optional(),
});
export type Mismatch = z.infer<typeof Mismatch>;

export const KnownGuest = z.object({
  /** The MAC addresses that the guest has or has had, newest first. Older copies and backups have the earlier ones. */
  macs: z.array(z.string()).readonly(),
  /** A VM's SMBIOS UUID. */
  uuid: z.string().optional(),
  /** The copies that have been current and still exist, except the one on the guest's own vmid. */
  copies: z.array(Copy),
  /** The last valid lineage line of the current copy. */
  line: Lineage.optional(),
  mismatches: z.array(Mismatch),
  /** The original was deleted, so a guest that has its vmid now is not the original. */
  isOriginalGone: z.literal(true).optional(),
  /** The older copy that an operator has started in place of the current one. */
  rival: Place.optional(),
});
export type KnownGuest = z.infer<typeof KnownGuest>;
