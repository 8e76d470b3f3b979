/** Decides which notices tell a person nothing new, because another message reports the same. Pure. */

import type { State } from '../../../model/state/state.ts';
import { TOLD } from '../../../model/state/told.ts';
import { getOwn } from '../../../util/lists.ts';
import { nodeIn, worded, type Notice } from '../facts/notices.ts';

/** Equal for the starts of an outage's failovers, and for its attempts that were cancelled alike. */
export function attemptOf({ key, topic, container, about, text }: Notice): string {
  if (topic === 'up' || about?.downSince === undefined) return key;
  return `${container} ${about.downSince} ${about.kind === 'failover-started' ? 'started' : `called off: ${text}`}`;
}

/** A failover that ends long after its guest was reported up needs a second all-clear only for a step. */
export function repeatsArrival({ key, about, next }: Notice, known: readonly string[]): boolean {
  const isResult = about?.to !== undefined && key.endsWith(' ended') && next === undefined;
  return isResult && known.includes(key.replace(/ended$/, 'answers'));
}

export function isReportedByPeer({ about, container }: Notice, { told }: State): boolean {
  return about?.kind === 'up' && Object.hasOwn(told, `${TOLD.handover}${container}`);
}

/** The node whose return the notice reports. */
export function returnedNode({ about }: Notice): string | undefined {
  return about?.kind === 'node-back' ? nodeIn(about) : undefined;
}

/** What remains of the notice of a node's return, given that another one was sent at `sentAt`. */
export function afterReturn(notice: Notice, sentAt: number, { containers }: State): Notice | null {
  const { about, container, next, at } = notice;
  const absentAt = about?.absentAt ?? getOwn(containers, container ?? '')?.lastFailoverAt;
  if (absentAt == null || sentAt < absentAt || sentAt > at) return notice;
  return container === null || (about?.copy ?? next) === undefined
    ? null
    : { ...notice, ...worded(container, { ...about, kind: 'old-copy-kept', guests: undefined }) };
}
