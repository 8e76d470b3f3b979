/** Decides for how long a code is valid, which reply counts, and when replies are polled. Pure. */

import { createHash } from 'node:crypto';
import { outageOf } from '../../../decide/nodes/confirmed-off.ts';
import { parseNodeKey } from '../../../model/cluster/node-key.ts';
import { MAX_CLOCK_SKEW_MS } from '../../../model/state/clock-skew.ts';
import type { State } from '../../../model/state/state.ts';
import { DAY_MS, MINUTE_MS } from '../../../util/units.ts';
import type { Choice, Code, Offer, PhoneRequest, Questions, ReplyTopic } from '../model/questions.ts';

/** A deciding button rests on the evidence in its message. */
export const DECISION_VALID_MS = 10 * MINUTE_MS;
/** Review changes nothing, and its alert may be read in the morning. */
const REVIEW_VALID_MS = DAY_MS;
/** Polls and alerts share ntfy's rate limit. */
const POLL_INTERVAL_MS = 20_000;
const MAX_POLL_INTERVAL_MS = 5 * MINUTE_MS;

export function hashOf(code: string): string {
  return createHash('sha256').update(code).digest('hex');
}

/** By this host's clock. If that was set back, the age is unknown. */
export function isExpired({ choice, offeredAt }: Offer, now: number): boolean {
  const validMs = choice.kind === 'review' ? REVIEW_VALID_MS : DECISION_VALID_MS;
  return now - offeredAt >= validMs || offeredAt - now > MAX_CLOCK_SKEW_MS;
}

/** What has changed since the offer, as far as the state and the inventory show it; null: nothing. */
export function whyOutdated(offer: Offer, state: State, inventory: string): string | null {
  const { node } = parseNodeKey(offer.place);
  if (outageOf(state, offer.place) !== offer.outage) return `${node} has responded or was powered on`;
  if (offer.choice.kind === 'review') return null;
  return (
    whySuspended(offer.choice, offer.place, state) ??
    (offer.inventory === inventory ? null : 'the inventory has changed')
  );
}

/** A pause or a maintenance forbids moves and power cuts, but not the start of guests after a boot. */
export function whySuspended(choice: Choice, place: string, { paused, maintenance }: State): string | null {
  if (choice.kind === 'failover' && choice.basis === 'unplugged' && choice.moves.length === 0) return null;
  if (paused !== null) return `${paused.by} has paused ProxWarden`;
  return Object.hasOwn(maintenance, place) ? `${parseNodeKey(place).node} is in maintenance` : null;
}

/**
 * Turns the replies that are valid codes of this target into requests, unless their node already has one. All other
 * text is ignored. A decision uses up all codes of its node, and a review all but the other Review buttons.
 */
export function consumeReplies(
  questions: Questions,
  {
    target,
    replies,
    now,
  }: { readonly target: string; readonly replies: readonly string[]; readonly now: number },
): { readonly accepted: PhoneRequest[]; readonly refused: Offer[] } {
  const accepted: PhoneRequest[] = [];
  const refused: Offer[] = [];
  for (const hash of replies.map(hashOf)) {
    const code = questions.codes.find((open) => open.hash === hash && open.target === target);
    if (code === undefined || isExpired(code, now)) continue;
    const { hash: _, ...offer } = code;
    const isKept = (other: Code): boolean =>
      other !== code &&
      (other.place !== code.place || (code.choice.kind === 'review' && other.choice.kind === 'review'));
    questions.codes = questions.codes.filter(isKept);
    if (questions.requests.some(({ place }) => place === code.place)) {
      refused.push(offer);
      continue;
    }
    const request = { ...offer, acceptedAt: now, lease: null, starts: 0, startedAt: 0, mayBeOff: false };
    questions.requests.push(request);
    accepted.push(request);
  }
  return { accepted, refused };
}

/** The interval doubles with each poll that the server has rate-limited. */
export function isPollDue({ polledAt, limited }: ReplyTopic, now: number): boolean {
  return Math.abs(now - polledAt) >= Math.min(POLL_INTERVAL_MS * 2 ** limited, MAX_POLL_INTERVAL_MS);
}
