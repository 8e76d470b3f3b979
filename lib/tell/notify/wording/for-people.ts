/** What a program receives, but a person does not. Pure. */

import { needKeyOf, type Notice } from '../facts/notices.ts';

/** The parts of an API error that stay in the log: each endpoint's failure, the request, and a task's last output. */
const LOG_DETAILS = [
  / — (?:(?:; )?(?:no complete response from|cannot reach) https?:\S+[^:]*: [^;.)]*)+/g,
  /(?:https?:\S+, )+https?:\S+: /g,
  / \((?:GET|POST|PUT|DELETE) \/[^\s)]*\)/g,
  / \(last log line: [^()]*\)/g,
];

/** `queued`: all that is about to be sent to one target. */
export function withoutEndedWarnings(queued: readonly Notice[]): Notice[] {
  const needless = queued.flatMap((notice) => withAllClear(notice, queued));
  return queued.filter((notice) => !needless.includes(notice));
}

/** The notices from a first warning up to its all-clear; none if the warning lasts, has escalated, or has left a step. */
function withAllClear(first: Notice, queued: readonly Notice[]): Notice[] {
  if (first.isDispensable !== true) return [];
  const own = queued.filter((notice) => needKeyOf(notice) === needKeyOf(first) && notice.at >= first.at);
  const end = own.find(({ urgency }) => urgency !== 'warning');
  // The return of a node is news in itself.
  if (end?.about?.kind === 'node-back') return own.filter(({ at }) => at < end.at);
  const isPlain = end?.urgency === 'info' && end.next === undefined && end.about?.state !== undefined;
  return isPlain ? own.filter(({ at }) => at <= end.at) : [];
}

export function withoutLogDetails(text: string): string {
  return LOG_DETAILS.reduce((rest, pattern) => rest.replaceAll(pattern, ''), text);
}
