/** A series of counted runs that found a guest in the same condition. */

import * as z from 'zod';

export const Streak = z.object({
  /**
   * `healthy`: the guest passes its checks. `failing`: it runs and fails them. `silent`: its node is not responding.
   */
  kind: z.enum(['healthy', 'failing', 'stopped', 'silent']),
  /** With `failing`: only checks fail that have never passed or are denied access. */
  unproven: z.literal(true).optional(),
  /** With `unproven`: it is the latter. */
  denied: z.literal(true).optional(),
  /** With `failing`: the VM is paused or asleep. */
  isHalted: z.literal(true).optional(),
  /** With `silent`: a standby is recent enough to be started, so its shorter grace period applies. */
  hasStandby: z.literal(true).optional(),
  /** Epoch ms. */
  since: z.number(),
  /** When the guest began to fail, if that was in a streak of another kind. */
  begunAt: z.number().optional(),
  /** For a guest that has recovered: when a failover saw it respond, before the first counted run did. */
  answeredAt: z.number().optional(),
});
export type Streak = z.infer<typeof Streak>;
