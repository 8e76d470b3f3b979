/**
 * The facts about a node that rarely change. They are read hourly, and remembered for the time when the node is down.
 */
import * as z from 'zod';

export const NodeVersion = z.object({
  text: z.string(),
  readAt: z.number(),
  zone: z.string().optional(),
  /** The bridges that have a port; undefined: not read. */
  uplinks: z.array(z.string()).optional(),
});
