/** The open buttons and the accepted requests, as they are stored. */

import * as z from 'zod';
import { Lease } from '../../../model/operation.ts';

/** What a failover button approves for one guest. */
export const ApprovedMove = z.object({
  guest: z.string(),
  /** The copy that is replaced, and the archive that replaces it. */
  from: z.string(),
  backup: z.string(),
});
export type ApprovedMove = z.infer<typeof ApprovedMove>;

/**
 * What proves that the node is off. `fence`: its device will. `proven`: a device or a confirmation already does.
 * `unplugged`: the operator. `unreachable`: nothing does, which the guests' entries accept.
 */
export const FailoverBasis = z.enum(['fence', 'proven', 'unplugged', 'unreachable']);
export type FailoverBasis = z.infer<typeof FailoverBasis>;

export const Choice = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('review') }),
  z.object({
    kind: z.literal('failover'),
    basis: FailoverBasis,
    moves: z.array(ApprovedMove),
    /** In a mutual pair: the guests of this node that the same proof starts. There may be no moves then. */
    starts: z.array(z.string()).optional(),
    /** Some of the backups are older than `backup.maxAge`. */
    acceptsOld: z.literal(true).optional(),
    /** The alternative to a button with moves: the failed node's guests stay down. */
    declinesMoves: z.literal(true).optional(),
  }),
  z.object({ kind: z.literal('power-cycle') }),
]);
export type Choice = z.infer<typeof Choice>;

/** What a code stands for. */
const Offer = z.object({
  /** The failed node, `cluster/node`. */
  place: z.string(),
  /** See `outageOf`. */
  outage: z.string(),
  /** The digest of the inventory. */
  inventory: z.string(),
  choice: Choice,
  /** The name of the notification target. */
  target: z.string(),
  offeredAt: z.number(),
});
export type Offer = z.infer<typeof Offer>;

export const Code = Offer.extend({
  /** SHA-256. The code itself exists only in its message. */
  hash: z.string(),
});
export type Code = z.infer<typeof Code>;

/** A button that was pressed. It is the journal of that request, until the request has ended. */
export const PhoneRequest = Offer.extend({
  acceptedAt: z.number(),
  /** The process that carries it out; null: none has begun. */
  lease: Lease.nullable(),
  /** How often a process was started for it, and when that was last done. */
  starts: z.number().int(),
  startedAt: z.number(),
  /** For a power cycle: the node may be off, so it must be powered on, whatever else has happened. */
  mayBeOff: z.boolean(),
});
export type PhoneRequest = z.infer<typeof PhoneRequest>;

export const ReplyTopic = z.object({
  name: z.string(),
  /** The id of the last message that was read; null: none. */
  after: z.string().nullable(),
  polledAt: z.number(),
  /** The number of consecutive polls that the server has rate-limited. */
  limited: z.number().int(),
});
export type ReplyTopic = z.infer<typeof ReplyTopic>;

export const Questions = z.object({
  version: z.literal(1),
  codes: z.array(Code),
  /** By notification target, as long as it has codes. */
  replyTopics: z.record(z.string(), ReplyTopic),
  /** At most one per node. */
  requests: z.array(PhoneRequest),
});
export type Questions = z.infer<typeof Questions>;
