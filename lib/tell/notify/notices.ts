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
});
export type Notice = z.infer<typeof Notice>;

type Urgency = Notice['urgency'];

/** The notice for an event, or null if it needs none. `at` is in epoch ms. */
export function noticeOf(event: Event, at: number): Notice | null {
  switch (event.kind) {
    case 'availability': {
      const { container, down, reason, lastedMs, failedOver } = event;
      const again = lastedMs === null ? '' : ` after ${formatSince(at - lastedMs, at)}`;
      if (down) return createNotice(at, 'down', 'warning', container, `${container} is down`, reason);
      return {
        ...createNotice(at, 'up', 'info', container, `${container} is up again${again}`, ''),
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
          `${container} answers again`,
          `${text}${costText(event)}`,
        ),
        key: `${operation} answers`,
      };
    }
    case 'reconciled':
      return createNotice(
        at,
        'returned',
        'warning',
        event.container,
        `${event.container}: ProxWarden has cleared up`,
        `${event.text}: done, nothing is left for you to do`,
      );
    case 'brake': {
      const what = event.container ?? 'ProxWarden';
      return createNotice(at, 'brake', 'info', event.container, `${what}: ${event.text}`, '');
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

/** Rebuilds an operation's notices from its journal. An uninterrupted run has already sent them. */
export function noticesOfOperation(op: Operation): Notice[] {
  const base = { operation: op.id, of: op.kind, container: op.container, since: op.data.detectedAt };
  const begin =
    op.kind === 'failover' && op.action?.mode === 'automatic'
      ? [startedNotice({ ...base, text: startedText(op) }, op.createdAt)]
      : [];
  const text = op.steps.findLast((step) => step.note !== '')?.note ?? op.reason;
  const end =
    op.status === 'running'
      ? null
      : endedNotice({ ...base, ...failoverCost(op), status: op.status, text }, op.endedAt ?? op.createdAt);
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
  running: ['under way', 'info'],
  done: ['done', 'info'],
  cancelled: ['called off', 'warning'],
  failed: ['FAILED', 'urgent'],
  error: ['FAILED, hands off', 'urgent'],
};

function endedNotice(event: Ended, at: number): Notice | null {
  const { operation, of, container, status, text, next } = event;
  if (of !== 'failover' && of !== 'restart' && of !== 'start') return null;
  const [word, urgency] = ENDS[status];
  const topic = of === 'failover' ? 'failover' : 'restart';
  const name = { failover: 'failover', restart: 'restart in place', start: 'start in place' }[of];
  return {
    ...createNotice(
      at,
      topic,
      urgency,
      container,
      `${container}: ${name} ${word}`,
      `${text}${costText(event)}`,
    ),
    key: `${operation} ended`,
    ...(status === 'cancelled' ? ofOutage(event, `called off: ${text}`) : {}),
    ...(next === undefined ? {} : { next }),
  };
}

/** Describes the downtime and data loss of a failover, as a suffix for its message. */
function costText({ outageMs = null, lostMs = null }: Pick<Ended, 'outageMs' | 'lostMs'>): string {
  const lost = lostMs === null ? '' : `what was written in the ${formatDuration(lostMs)} before that is lost`;
  if (outageMs === null) return '';
  return `; it was down for ${formatDuration(outageMs)}${lost === '' ? '' : `, and ${lost}`}`;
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
}

/**
 * Compares this run's alerts with the previous run's record (`known`). Returns the new record, and notices for alerts
 * that are new, due for a reminder, or resolved.
 */
export function reconcileAlerts(
  known: State['needs'],
  needs: readonly Alert[],
  { now, repeatMs, unsettled }: FoldInput,
): { readonly ledger: State['needs']; readonly notices: readonly Notice[] } {
  const ledger: State['needs'] = {};
  const notices: Notice[] = [];
  const addNotice = (
    key: string,
    urgency: Urgency,
    { container, title, text, next, replacesDown }: AlertContent,
  ): void =>
    void notices.push({
      ...createNotice(now, 'needs-person', urgency, container, title, text),
      key,
      ...(next === undefined ? {} : { next }),
      ...(replacesDown === undefined ? {} : { replacesDown }),
    });
  for (const { key, delayMs = 0, reminderMs, replacesDown, ...content } of needs) {
    const before = getOwn(known, key);
    // If the clock was set back, restart the timer.
    const since = Math.min(before?.since ?? now, now);
    const toldAt = before?.toldAt == null ? null : Math.min(before.toldAt, now);
    const due =
      toldAt === null
        ? now - since >= delayMs
        : now - toldAt >= reminderInterval(toldAt - since, reminderMs, repeatMs);
    const lasts = toldAt === null ? '' : `, for ${formatSince(since, now)}`;
    if (due)
      addNotice(`${key} ${now}`, reminderMs === undefined ? 'urgent' : 'warning', {
        ...content,
        ...(replacesDown === undefined ? {} : { replacesDown }),
        title: `${content.title}${lasts}`,
      });
    ledger[key] = { since, toldAt: due ? now : toldAt, ...content };
  }
  for (const [key, entry] of Object.entries(known)) {
    const { since, toldAt, container, title } = entry;
    if (toldAt === null || Object.hasOwn(ledger, key)) continue;
    if (container !== null && unsettled.has(container)) {
      ledger[key] = entry;
      continue;
    }
    const lasted = formatDuration(Math.max(now - since, 0));
    addNotice(`${key} over ${now}`, 'info', { container, title: `Over after ${lasted}: ${title}`, text: '' });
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
  const title = `ProxWarden runs again, after ${formatDuration(gapMs)}`;
  const text = `nothing was protected since its last run (${formatMoment(before, now)})`;
  return [createNotice(now, 'needs-person', 'warning', null, title, text)];
}

/** The time until the next reminder: the alert's age at the last reminder (`lastedMs`), clamped to the limits. */
function reminderInterval(lastedMs: number, reminderMs: number | undefined, repeatMs: number | null): number {
  if (reminderMs !== undefined) return Math.min(Math.max(reminderMs, lastedMs), MAX_REMINDER_MS);
  return repeatMs ?? Math.min(Math.max(URGENT.firstMs, lastedMs), URGENT.lastMs);
}
