/** Builds the notifications for state transitions. Pure. */

import * as z from 'zod';
import { failoverCost } from '../../decide/times/cost.ts';
import { startedText } from '../../decide/times/estimates.ts';
import type { ConditionKey } from '../../model/conditions.ts';
import type { Event } from '../../model/events.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { Topic } from '../../model/inventory/notify.ts';
import { Claim } from '../../model/items.ts';
import { type Operation, dataOf } from '../../model/operation.ts';
import { StoredRemedies } from '../../model/remedy.ts';
import { endingOf } from '../../model/step-names.ts';
import { formatDuration, formatMoment } from '../../util/units.ts';
import { RESOLVED } from '../progress/group-messages.ts';

export const Notice = z.object({
  /** Deduplication key: each fact is reported once. */
  key: z.string(),
  /** Identical for all attempts during one outage, so that only the first is reported. */
  outage: z.string().optional(),
  at: z.number(),
  /** When the reported state was last seen, if that was before `at`. */
  seenAt: z.number().optional(),
  topic: z.enum(['down', 'up', 'failover', 'restart', 'returned', 'needs-person', 'brake', 'test']),
  /**
   * Follows the harm. `urgent`: a guest is or may be down, or data is at risk. `warning`: the guests run, but something
   * needs attention. `info`: no action is required.
   */
  urgency: z.enum(['info', 'warning', 'urgent']),
  container: z.string().nullable(),
  /** The title in one line. */
  title: z.string(),
  /** Further details; may be empty. */
  text: z.string(),
  /** The operator's next step. */
  next: z.string().optional(),
  /** The dangerous steps in `text` and `next`. */
  remedies: StoredRemedies,
  /** What the notice states, for `items`. Default: an event of its topic. */
  claims: z.array(Claim).optional(),
  /** Not sent to targets that get failover messages, which contain this already. */
  unless: z.literal('failover').optional(),
  /** This notice reports the guest's outage, so the same message needs no `down` notice for it. */
  replacesDown: z.literal(true).optional(),
  /** What the operator is asked to decide: a failover from this node (`cluster/node`). */
  action: z.object({ kind: z.literal('failover'), place: z.string() }).optional(),
  /** Sent to every target, whatever its topics. */
  toAll: z.literal(true).optional(),
  /** A notice of this topic reports the same event, so its subscribers get no separate message (bundling.ts). */
  follows: z.enum(['down', 'failover', 'needs-person']).optional(),
  /** The key of a notice that reports the same. If that one was queued, this one follows it. */
  repeats: z.string().optional(),
  /** The event whose other notices this one waits for. */
  joins: z.enum(['outage', 'move', 'backups', 'recovery', 'return']).optional(),
});
export type Notice = z.infer<typeof Notice>;

/** How long the notice that a guest is up waits for the end of its failover: long enough to back up a small copy. */
export const UP_DELAY_MS = 60_000;

type Urgency = Notice['urgency'];

/** The notice for an event, or null if it needs none. `at` is in epoch ms. */
export function noticeOf(event: Event, at: number): Notice | null {
  switch (event.kind) {
    case 'availability': {
      const { container, down, reason, since, lastedMs, failedOver } = event;
      if (down)
        return {
          ...createNotice(at, 'down', 'urgent', container, `${container} is down`, reason),
          claims: [{ condition: 'guest-down', subject: container, state: 'present' }],
          joins: 'outage',
        };
      const from = since === null ? '' : ` (from ${formatMoment(since, at)})`;
      const text = lastedMs === null ? '' : `Downtime: ${formatDuration(lastedMs)}${from}.`;
      return {
        ...createNotice(at, 'up', 'info', container, `${RESOLVED}${container} is up`, text),
        claims: [{ condition: 'guest-down', subject: container, state: 'resolved' }],
        joins: 'recovery',
        ...(failedOver === true ? { unless: 'failover' } : {}),
      };
    }
    case 'operation-started':
      return event.of === 'failover' && event.byHand !== true
        ? startedNotice({ ...event, text: event.what }, at)
        : null;
    case 'operation-ended':
      return endedNotice(event, at);
    case 'answers': {
      const { operation, container, text } = event;
      return {
        ...createNotice(
          at,
          'failover',
          'info',
          container,
          `${RESOLVED}${container} is up`,
          `${text}${costText(event, at)}`,
        ),
        key: `${operation} answers`,
        claims: [{ condition: 'guest-down', subject: container, state: 'resolved' }],
        joins: 'move',
      };
    }
    case 'reconciled':
      return reconciledNotice(event, at);
    case 'brake': {
      const what = event.container ?? 'ProxWarden';
      const title = event.text.startsWith(`${what} `) ? event.text : `${what}: ${event.text}`;
      return createNotice(at, 'brake', 'info', event.container, title, '');
    }
    case 'note': {
      const { title, container, text } = event;
      if (title === undefined) return null;
      if (event.urgent !== true)
        return createNotice(
          at,
          'returned',
          event.level === 'warn' ? 'warning' : 'info',
          container,
          title,
          text,
        );
      const urgency = event[INTERNAL]?.isHarmless === true ? 'warning' : 'urgent';
      return createNotice(at, 'needs-person', urgency, container, title, text);
    }
    case 'counted':
    case 'verdict':
    case 'decision':
    case 'operation-resumed':
    case 'step-started':
    case 'step-progress':
    case 'step-done':
    case 'step-failed':
      return null;
  }
}

export function nodeIsBackTitle(node: string): string {
  return `${node} is back online`;
}

export function failbackAdvice(guest: string): string {
  return `to move back to the home node, run \`proxwarden failback ${guest}\``;
}

function reconciledNotice(
  { container, text, oldCopy }: Extract<Event, { kind: 'reconciled' }>,
  at: number,
): Notice {
  const notice = (urgency: Urgency, title: string, details: string): Notice =>
    createNotice(at, 'returned', urgency, container, title, details);
  if (oldCopy === undefined)
    return notice(
      'info',
      `${container}: automatic change made`,
      `Done: ${text}. This change requires no action.`,
    );
  const { label, node, wasAway, wasRunning, isAtHome } = oldCopy;
  const advice = wasAway && isAtHome ? { next: failbackAdvice(container) } : {};
  const old = `the old copy (${label} on ${node})`;
  if (wasRunning)
    return {
      ...notice('warning', `${container}: old copy stopped`, `${old} was running and has been stopped`),
      ...advice,
    };
  const title = wasAway ? `${RESOLVED}${nodeIsBackTitle(node)}` : `${container}: old copy kept stopped`;
  return { ...notice('info', title, `${old} stays stopped`), ...advice, joins: 'return' };
}

/** Rebuilds an operation's notices from its journal. An uninterrupted run has already sent them. */
export function noticesOfOperation(op: Operation): Notice[] {
  const base = { operation: op.id, of: op.kind, container: op.container, since: op.data.detectedAt };
  const begin =
    op.kind === 'failover' && op.action?.mode === 'automatic'
      ? [startedNotice({ ...base, text: startedText(op) }, op.createdAt)]
      : [];
  const text =
    op.steps.findLast(({ note, result }) => note !== '' && result !== 'skipped')?.note ?? op.reason;
  const end =
    op.status === 'running'
      ? null
      : endedNotice(
          {
            ...base,
            ...failoverCost(op),
            failback: dataOf(op, 'failover')?.failback,
            backupAt: op.data.backupAt,
            status: op.status,
            [INTERNAL]: endingOf(op),
            text,
          },
          op.endedAt ?? op.createdAt,
        );
  return end === null ? begin : [...begin, end];
}

type Ended = Omit<Extract<Event, { kind: 'operation-ended' }>, 'kind'>;

/** The `outage` key for `what`, shared by all attempts; empty if there is no outage. */
function ofOutage(
  { container, since }: Pick<Ended, 'container' | 'since'>,
  what: string,
): Pick<Notice, 'outage'> {
  return since == null ? {} : { outage: `${container} ${since} ${what}` };
}

function startedNotice(event: Pick<Ended, 'operation' | 'container' | 'since' | 'text'>, at: number): Notice {
  const title = `${event.container}: failover started`;
  return {
    ...createNotice(at, 'failover', 'warning', event.container, title, event.text),
    key: `${event.operation} started`,
    claims: [{ condition: 'failover-started', subject: event.container, state: 'event' }],
    ...ofOutage(event, 'started'),
    ...(event.since == null ? {} : { follows: 'down' }),
  };
}

const ENDS: Readonly<Record<Operation['status'], string>> = {
  running: 'in progress',
  done: 'done',
  cancelled: 'cancelled',
  failed: 'FAILED',
  error: 'FAILED, action required',
};

function urgencyOfEnd({ status, [INTERNAL]: ending }: Ended): Urgency {
  if (status === 'failed' || status === 'error') return 'urgent';
  return status === 'cancelled' || ending?.hasWarning === true ? 'warning' : 'info';
}

function endedNotice(event: Ended, at: number): Notice | null {
  const { operation, of, container, status, text, next, remedies } = event;
  if (of !== 'failover' && of !== 'restart' && of !== 'start') return null;
  const upForMs = event[INTERNAL]?.upForMs ?? 0;
  const usual = ENDS[status];
  const word = status === 'cancelled' ? (event[INTERNAL]?.statusLabel ?? usual) : usual;
  const topic = of === 'failover' ? 'failover' : 'restart';
  const name = {
    failover: event.failback === true ? 'failback' : 'failover',
    restart: 'restart in place',
    start: 'start in place',
  }[of];
  return {
    ...createNotice(
      at,
      topic,
      urgencyOfEnd(event),
      container,
      `${container}: ${name} ${word}`,
      `${text}${costText(event, at)}`,
    ),
    key: `${operation} ended`,
    claims: [{ condition: `${topic}-${status}`, subject: container, state: 'event' }],
    ...(status === 'done' ? bundlingOfSuccess(event) : {}),
    // The guest was checked before the backup of its copy, during which its node may have failed.
    ...(status === 'done' && upForMs >= UP_DELAY_MS ? { seenAt: at - upForMs } : {}),
    ...(status === 'cancelled' ? ofOutage(event, `called off: ${text}`) : {}),
    ...(next === undefined ? {} : { next, remedies }),
  };
}

function bundlingOfSuccess(event: Ended): Pick<Notice, 'joins' | 'follows' | 'repeats'> {
  const { hasWarning = true, upForMs = 0, wasDown = true } = event[INTERNAL] ?? {};
  if (event.of === 'failover')
    return hasWarning || event.next !== undefined
      ? { joins: upForMs < UP_DELAY_MS ? 'move' : 'backups' }
      : { joins: 'move', repeats: `${event.operation} answers` };
  // The start after a boot ends no outage.
  return event.of === 'start' && !wasDown ? { follows: 'down' } : { joins: 'recovery' };
}

/** Describes the downtime and data loss of a failover, as a suffix for its message. */
function costText(
  { outageMs = null, lostMs = null, backupAt = null }: Pick<Ended, 'outageMs' | 'lostMs' | 'backupAt'>,
  now: number,
): string {
  if (outageMs === null) return '';
  const source = backupAt === null ? '' : ` (restored from the ${formatMoment(backupAt, now)} backup)`;
  const loss = lostMs === null ? '' : ` Data loss: ${formatDuration(lostMs)}${source}.`;
  return `. Downtime: ${formatDuration(outageMs)}.${loss}`;
}

export function createNotice(
  at: number,
  topic: Topic,
  urgency: Urgency,
  container: string | null,
  title: string,
  text: string,
): Notice {
  return { key: `${at} ${topic} ${container ?? ''} ${title}`, at, topic, urgency, container, title, text };
}

export interface AlertContent extends Pick<Notice, 'follows' | 'joins' | 'remedies'> {
  readonly container: string | null;
  /** A few words. */
  readonly title: string;
  readonly text: string;
  /** The operator's next step. */
  readonly next?: string;
  readonly replacesDown?: true;
  readonly action?: Notice['action'];
}

/** A condition that requires operator action. */
export interface Alert extends AlertContent {
  /** Identifies the alert across runs. */
  readonly key: ConditionKey;
  /** For a broken inventory: identifies the error, whatever its wording. */
  readonly fingerprint?: string;
  /** What the alert covers, such as guests. It is sent again as soon as it covers more. */
  readonly parts?: string[] | undefined;
  /** Both as in `Need`. */
  readonly isUnknown?: true;
  readonly isAboutCopies?: true | undefined;
  /** How long to wait before notifying, because some problems resolve on their own. Default: no delay. */
  readonly delayMs?: number;
  /**
   * Set for conditions that do no harm yet and may last for months. They are sent as warnings and repeated after this
   * time. Without it, the alert is urgent.
   */
  readonly reminderMs?: number;
  /** No guest is down and no data is at risk. The alert is a warning, but is repeated as often as an urgent one. */
  readonly isHarmless?: boolean | undefined;
}
