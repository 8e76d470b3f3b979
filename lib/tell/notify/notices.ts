/** Builds the notifications for state transitions and for alerts. Pure. */
import * as z from 'zod';
import type { Topic } from '../../model/inventory/notify.ts';
import type { State } from '../../model/state/state.ts';
import type { Operation } from '../../model/operation.ts';
import { failoverCost } from '../../decide/times/cost.ts';
import { startedText } from '../../decide/times/estimates.ts';
import { measuredIntervalMs } from '../../decide/health/poll-rate.ts';
import { formatDuration, formatMoment, formatSince } from '../../util/units.ts';
import type { Event } from '../../model/events.ts';
import { getOwn } from '../../util/lists.ts';
import { RESOLVED } from '../progress/group-messages.ts';
import { failbackAdvice, nodeIsBackTitle, resolutionOf } from './resolved.ts';
import { INTERNAL } from '../../model/internal.ts';
import { statusLabel } from '../../model/step-names.ts';

export const Notice = z.object({
  /** Deduplication key: each fact is reported once. */
  key: z.string(),
  /** Identical for all attempts during one outage, so that only the first is reported. */
  outage: z.string().optional(),
  at: z.number(),
  topic: z.enum(['down', 'up', 'failover', 'restart', 'returned', 'needs-person', 'brake', 'test']),
  urgency: z.enum(['info', 'warning', 'urgent']),
  container: z.string().nullable(),
  /** The title in one line. */
  title: z.string(),
  /** Further details; may be empty. */
  text: z.string(),
  /** The operator's next step. */
  next: z.string().optional(),
  /** Not sent to targets that get failover messages, which contain this already. */
  unless: z.literal('failover').optional(),
  /** This notice reports the guest's outage, so the same message needs no `down` notice for it. */
  replacesDown: z.literal(true).optional(),
  /** What the operator is asked to decide: a failover from this node (`cluster/node`). */
  action: z.object({ kind: z.literal('failover'), place: z.string() }).optional(),
  /** Sent to every target, whatever its topics. */
  toAll: z.literal(true).optional(),
});
export type Notice = z.infer<typeof Notice>;

type Urgency = Notice['urgency'];

/** The notice for an event, or null if it needs none. `at` is in epoch ms. */
export function noticeOf(event: Event, at: number): Notice | null {
  switch (event.kind) {
    case 'availability': {
      const { container, down, reason, since, lastedMs, failedOver } = event;
      if (down) return createNotice(at, 'down', 'warning', container, `${container} is down`, reason);
      const from = since === null ? '' : ` (from ${formatMoment(since, at)})`;
      const text = lastedMs === null ? '' : `Downtime: ${formatDuration(lastedMs)}${from}.`;
      return {
        ...createNotice(at, 'up', 'info', container, `${RESOLVED}${container} is up`, text),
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
      return event.urgent === true
        ? createNotice(at, 'needs-person', 'urgent', container, title, text)
        : createNotice(at, 'returned', 'info', container, title, text);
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

function reconciledNotice(
  { container, text, oldCopy }: Extract<Event, { kind: 'reconciled' }>,
  at: number,
): Notice {
  const notice = (urgency: Urgency, title: string, details: string): Notice =>
    createNotice(at, 'returned', urgency, container, title, details);
  if (oldCopy === undefined)
    return notice('info', `${container}: fixed automatically`, `Done: ${text}. No action is required.`);
  const { label, node, wasAway, wasRunning, isAtHome } = oldCopy;
  const advice = wasAway && isAtHome ? { next: failbackAdvice(container) } : {};
  const old = `the old copy (${label} on ${node})`;
  if (wasRunning)
    return {
      ...notice('warning', `${container}: old copy stopped`, `${old} was running and has been stopped`),
      ...advice,
    };
  const title = wasAway ? `${RESOLVED}${nodeIsBackTitle(node)}` : `${container}: old copy kept stopped`;
  return { ...notice('info', title, `${old} stays stopped`), ...advice };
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
            failback: op.data.failback,
            backupAt: op.data.backupAt,
            status: op.status,
            [INTERNAL]: { statusLabel: statusLabel(op) },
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
    ...ofOutage(event, 'started'),
  };
}

const ENDS: Readonly<Record<Operation['status'], readonly [string, Urgency]>> = {
  running: ['in progress', 'info'],
  done: ['done', 'info'],
  cancelled: ['cancelled', 'warning'],
  failed: ['FAILED', 'urgent'],
  error: ['FAILED, action required', 'urgent'],
};

function endedNotice(event: Ended, at: number): Notice | null {
  const { operation, of, container, status, text, next } = event;
  if (of !== 'failover' && of !== 'restart' && of !== 'start') return null;
  const [usual, urgency] = ENDS[status];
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
      urgency,
      container,
      `${container}: ${name} ${word}`,
      `${text}${costText(event, at)}`,
    ),
    key: `${operation} ended`,
    ...(status === 'cancelled' ? ofOutage(event, `called off: ${text}`) : {}),
    ...(next === undefined ? {} : { next }),
  };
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

function createNotice(
  at: number,
  topic: Topic,
  urgency: Urgency,
  container: string | null,
  title: string,
  text: string,
): Notice {
  return { key: `${at} ${topic} ${container ?? ''} ${title}`, at, topic, urgency, container, title, text };
}

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** The first and the longest interval between reminders. */
const URGENT = { firstMs: 4 * HOUR_MS, lastMs: DAY_MS } as const;
const MAX_REMINDER_MS = 30 * DAY_MS;

interface AlertContent {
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
  readonly key: string;
  /** For a broken inventory: identifies the error, whatever its wording. */
  readonly fingerprint?: string;
  /** How long to wait before notifying, because some problems resolve on their own. Default: no delay. */
  readonly delayMs?: number;
  /**
   * Set for conditions that do no harm yet and may last for months. They are sent as warnings and repeated after this
   * time. Without it, the alert is urgent.
   */
  readonly reminderMs?: number;
}

interface FoldInput {
  readonly now: number;
  /** The reminder interval for urgent alerts; null: it grows from 4 hours to 1 day. */
  readonly repeatMs: number | null;
  /**
   * Guests that are not healthy. If such a guest's alert disappears, its failure count may only have been reset, so the
   * alert is kept and nothing is sent.
   */
  readonly unsettled: ReadonlySet<string>;
  /** The healthy guests, and the online nodes as `cluster/node`. */
  readonly up?: ReadonlySet<string>;
}

/**
 * Compares this run's alerts with the previous run's record (`known`). Returns the new record, and notices for alerts
 * that are new, due for a reminder, or resolved.
 */
export function reconcileAlerts(
  known: State['needs'],
  needs: readonly Alert[],
  { now, repeatMs, unsettled, up = new Set() }: FoldInput,
): { readonly ledger: State['needs']; readonly notices: readonly Notice[] } {
  const ledger: State['needs'] = {};
  const notices: Notice[] = [];
  const addNotice = (
    key: string,
    urgency: Urgency,
    { container, title, text, next, replacesDown, action }: AlertContent,
  ): void =>
    void notices.push({
      ...createNotice(now, 'needs-person', urgency, container, title, text),
      key,
      ...(next === undefined ? {} : { next }),
      ...(replacesDown === undefined ? {} : { replacesDown }),
      ...(action === undefined ? {} : { action }),
    });
  for (const { key, delayMs = 0, reminderMs, replacesDown, action, ...content } of needs) {
    const earlier = getOwn(known, key);
    // The earlier condition has ended, and this is another one, such as the failure of the guest's new node.
    const before = earlier?.dormant === true && earlier.title !== content.title ? undefined : earlier;
    // If the clock was set back, restart the timer.
    const since = Math.min(before?.since ?? now, now);
    const toldAt = before?.toldAt == null ? null : Math.min(before.toldAt, now);
    const due =
      toldAt === null
        ? now - since >= delayMs
        : now - toldAt >= reminderInterval(toldAt - since, reminderMs, repeatMs);
    const lasts = toldAt === null ? '' : ` (for ${formatSince(since, now)})`;
    if (due)
      addNotice(`${key} ${now}`, reminderMs === undefined ? 'urgent' : 'warning', {
        ...content,
        ...(replacesDown === undefined ? {} : { replacesDown }),
        action,
        title: `${content.title}${lasts}`,
      });
    ledger[key] = { since, toldAt: due ? now : toldAt, ...content };
  }
  const open = needs.map(({ key }) => key);
  for (const [key, entry] of Object.entries(known)) {
    const { toldAt, container, title } = entry;
    if (toldAt === null || Object.hasOwn(ledger, key)) continue;
    if (container !== null && unsettled.has(container)) {
      ledger[key] = { ...entry, dormant: true };
      continue;
    }
    addNotice(`${key} over ${now}`, 'info', { container, ...resolutionOf(key, title, { up, open }) });
  }
  return { ledger, notices };
}

/**
 * The notice after a day or more without a run, which could not be reported at the time. `runs`: the times of the
 * latest runs.
 */
export function noticeOfGap(runs: readonly number[]): Notice[] {
  const [before, now] = runs.slice(-2);
  if (before === undefined || now === undefined) return [];
  const gapMs = now - before;
  if (gapMs < Math.max(DAY_MS, 2 * (measuredIntervalMs(runs) ?? 0))) return [];
  const title = `ProxWarden is running again after a gap of ${formatDuration(gapMs)}`;
  const text = `no guest was monitored or protected between ${formatMoment(before, now)} and now`;
  return [createNotice(now, 'needs-person', 'warning', null, title, text)];
}

/** The time until the next reminder: the alert's age at the last reminder (`lastedMs`), clamped to the limits. */
function reminderInterval(lastedMs: number, reminderMs: number | undefined, repeatMs: number | null): number {
  if (reminderMs !== undefined) return Math.min(Math.max(reminderMs, lastedMs), MAX_REMINDER_MS);
  return repeatMs ?? Math.min(Math.max(URGENT.firstMs, lastedMs), URGENT.lastMs);
}
