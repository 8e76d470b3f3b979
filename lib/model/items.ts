/** What a notification or `status` reports, as data for programs. */

import * as z from 'zod';
import type { Remedy } from './steps/remedy.ts';

export const Claim = z.object({
  condition: z.string(),
  /** A guest, a node as `cluster/node`, a host, a storage or a finding; null: ProxWarden as a whole. */
  subject: z.string().nullable(),
  /** `past`: it ended before its alert could be delivered. `event`: it has no end that would be reported. */
  state: z.enum(['present', 'unknown', 'resolved', 'past', 'event']),
});
export type Claim = z.infer<typeof Claim>;

export interface Item extends Claim {
  readonly remedies: readonly Remedy[];
}
