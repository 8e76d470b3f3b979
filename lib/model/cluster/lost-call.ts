import * as z from 'zod';

/** An unanswered call, which may still occupy one of its node's API workers. */
export const LostCall = z.object({
  node: z.string(),
  /** What it waits for (pve/http/blocking-calls.ts). */
  subject: z.string(),
  /** The container, if it waits for one. */
  vmid: z.number().optional(),
  /** Epoch ms. */
  sentAt: z.number(),
  /** While the call is still open, the time of its timeout. */
  lostAt: z.number(),
  /** It had no response for as long as Proxmox VE waits. Otherwise its caller has only given up. */
  isHung: z.literal(true).optional(),
});
export type LostCall = z.infer<typeof LostCall>;

/** The lost calls of one cluster. */
export interface LostCalls {
  readonly read: () => readonly LostCall[];
  readonly update: (next: (calls: readonly LostCall[]) => LostCall[]) => Promise<void>;
}
