/** What a fence device has reported about a node. */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';

/** A fence driver's status reading, or an operator's confirmation. */
export const FenceStatus = z.object({
  node: z.string(),
  driver: z.string(),
  power: z.enum(['on', 'off', 'unknown']),
  at: z.number(),
  detail: z.string(),
  /** When the fence will report off if the node is still not responding by then. */
  dueAt: z.number().optional(),
  /** For an armed watchdog: it proves nothing at the present poll interval. */
  needsFasterPolls: z.boolean().optional(),
  /** For the watchdog of an online node: it would fence the node if that failed now. */
  isArmed: z.literal(true).optional(),
});

export type FenceStatus = Immutable<z.infer<typeof FenceStatus>>;

/** Why a node's fences are not trusted until a rehearsal (decide/nodes/wrong-plug.ts). */
export const FenceSuspicion = z.object({
  /** When the fence was ordered. */
  at: z.number(),
  /** The other nodes (`cluster/node`) that went down with it; empty: that alarm has ended, or there was none. */
  others: z.array(z.string()).readonly(),
  /** A fence reported "off" while the node responded. */
  hasMisreported: z.boolean(),
});
export type FenceSuspicion = z.infer<typeof FenceSuspicion>;
