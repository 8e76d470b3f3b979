/** The state of a pair: two stand-alone nodes, each of which is the witness of the other. */

import * as z from 'zod';

/** The result of asking one node to connect to the other's API. */
export const WitnessReport = z.object({
  /** `unreachable`: no route, or a timeout. `unclear`: anything else, including no response from the witness. */
  result: z.enum(['online', 'unreachable', 'unclear']),
  detail: z.string(),
});
export type WitnessReport = z.infer<typeof WitnessReport>;

/** Part of the view of a pair's node while it is not responding. */
export const PairView = z.object({
  /** Absent: the witness was not asked, because no action is due. */
  witness: WitnessReport.optional(),
  /** Why the node's plug may switch it on after a power cut; null: it stays off. */
  plugProblem: z.string().nullable(),
  /** The ProxWarden host is one of the two nodes, or a guest on one. */
  isHostOnPair: z.boolean(),
});
export type PairView = z.infer<typeof PairView>;

/** The daily check of one node, made while both respond. */
export const PairCheck = z.object({
  at: z.number(),
  /** What the witness was asked to reach. */
  url: z.string(),
  witness: WitnessReport,
  /** The fingerprints of the plugs that were read. */
  plugs: z.array(z.string()),
  /** Settings with which a plug switches on after a power cut. */
  powerOnSettings: z.array(z.string()),
  /** Every plug has reported that it stays off. */
  staysOff: z.boolean(),
  /** Of the node and its guests. */
  addresses: z.array(z.string()),
  macs: z.array(z.string()),
  /** The node's `startall-onboot-delay`, in seconds. */
  onbootDelay: z.number().optional(),
});
export type PairCheck = z.infer<typeof PairCheck>;
