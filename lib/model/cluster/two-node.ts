/** Two nodes without a third vote, of which one is left. */
import * as z from 'zod';
import { GuestKind } from './guest-kind.ts';

/** The node that is left has no quorum until the votes that it expects are lowered. */
export const SurvivingNode = z.object({
  node: z.string(),
  /** The silent node. */
  other: z.string(),
  /** When `node` was started, epoch ms by its own clock. */
  bootedAt: z.number(),
});
export type SurvivingNode = z.infer<typeof SurvivingNode>;

/** A guest that starts with its node. */
export const AutostartGuest = z.object({ type: GuestKind, vmid: z.number().int(), name: z.string() });
export type AutostartGuest = z.infer<typeof AutostartGuest>;

/** A node that has booted without the other one, as its root shell describes it. Its API may not be up yet. */
export const BootedAlone = z.object({
  node: z.string(),
  other: z.string(),
  /** The address at which ssh reaches it. */
  host: z.string(),
  /** When the node was started, epoch ms by its own clock, and how long ago that was. */
  bootedAt: z.number(),
  upMs: z.number(),
  /** Who votes beside the two nodes, by corosync's configuration. */
  votes: z.enum(['nodes', 'two-node', 'device']),
  /** The guests that start there once the node has quorum. Observations of an earlier version lack them. */
  guests: z.array(AutostartGuest).default([]),
  /** Their names, for messages: `CT 101 (web)`. */
  starts: z.array(z.string()),
  /** Something answers a ping at the other node's address. */
  otherAnswers: z.boolean(),
  /** ProxWarden may give it quorum again (decide/regain-quorum.ts). */
  mayGoOn: z.boolean(),
});
export type BootedAlone = z.infer<typeof BootedAlone>;

/**
 * Since the cluster last had quorum, with one of its two nodes, every run has read “off” of the other one's plugs, the last one `at`.
 * `cut`: when runs went on that a power cut had ended. `asked`: when ProxWarden first asked for quorum again.
 */
export const OffSince = z.object({
  at: z.number(),
  cut: z.number().optional(),
  asked: z.number().optional(),
});
export type OffSince = z.infer<typeof OffSince>;

/** A node's root shell prints this when it is greeted, if a QDevice is set up and corosync-qdevice does not run. */
export const QDEVICE_STOPPED_MARKER = 'corosync-qdevice: ended';

/**
 * Two readings of a node's start time, by its own clock, are the same start if they differ by less than this. A boot
 * moves the time by as long as the node had run before, and was off.
 */
export const SAME_BOOT_MS = 10_000;
