/** What a notification or `status` reports, as data for programs. */

import * as z from 'zod';

export const Claim = z.object({
  condition: z.string(),
  /** A guest, a node as `cluster/node`, a host, a storage or a finding; null: ProxWarden as a whole. */
  subject: z.string().nullable(),
  /** `past`: it ended before its alert could be delivered. `event`: it has no end that would be reported. */
  state: z.enum(['present', 'unknown', 'resolved', 'past', 'event']),
});
export type Claim = z.infer<typeof Claim>;

/** A step that the operator is advised to take. */
export interface Remedy {
  readonly kind: 'power-off' | 'confirm-off' | 'lower-votes' | 'accept-return-risk' | 'disarm' | 'run';
  /** The node that is powered off or confirmed off. */
  readonly node: string | null;
  readonly command: string | null;
  /** Where to run the command; null: on the ProxWarden host. */
  readonly host: string | null;
  /** The step applies only if the operator finds that the node has failed. */
  readonly ifFailed: boolean;
}

export interface Item extends Claim {
  readonly remedies: readonly Remedy[];
}
