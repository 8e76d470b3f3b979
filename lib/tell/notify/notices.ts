/** Builds the notifications for state transitions. Pure. */

import * as z from 'zod';
import { arrivalOf } from '../../act/operation/end.ts';
import { failoverCost, outageText } from '../../decide/times/cost.ts';
import { startedText } from '../../decide/times/estimates.ts';
import { StoredAbout, type About } from '../../model/about.ts';
import { conditionOf, type ConditionKey } from '../../model/conditions.ts';
import type { Event } from '../../model/events.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { Topic } from '../../model/inventory/notify.ts';
import { Claim } from '../../model/items.ts';
import type { Operation } from '../../model/operation.ts';
import { StoredRemedies } from '../../model/remedy.ts';
import { endingOf, type Ending } from '../../model/step-names.ts';
import { formatDuration, formatMoment } from '../../util/units.ts';
import { titleOf, type KnownAbout } from './catalogue.ts';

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
  /** The facts behind the title. */
  about: StoredAbout,
  /** One line. A message shows it if the catalogue cannot word `about`. */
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
      const { container, down, reason, since, lastedMs, uncountedMs, failedOver } = event;
      if (down)
        return {
          ...createNotice(at, 'down', 'urgent', container, { kind: 'down' }, reason),
          claims: [{ condition: 'guest-down', subject: container, state: 'present' }],
          joins: 'outage',
          ...(event.isAnnounced === true ? { unless: 'failover' } : {}),
        };
      const from = since === null ? '' : ` (from ${formatMoment(since - (uncountedMs ?? 0), at)})`;
      const text = lastedMs === null ? '' : `Downtime: ${outageText(lastedMs, uncountedMs)}${from}.`;
      return {
        ...createNotice(at, 'up', 'info', container, { kind: 'up', state: 'resolved' }, text),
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
      const { operation, container } = event;
      return {
        ...createNotice(at, 'failover', 'info', container, aboutArrival(event), ''),
        ...resultText(event, at),
        key: `${operation} answers`,
        claims: [{ condition: 'guest-down', subject: container, state: 'resolved' }],
        joins: 'move',
      };
    }
    case 'reconciled':
      return reconciledNotice(event, at);
    case 'brake':
      return brakeNotice(event, at);
    case 'note':
      return noteNotice(event, at);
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

function brakeNotice(
  { container, text, [INTERNAL]: change }: Extract<Event, { kind: 'brake' }>,
  at: number,
): Notice {
  const { kind, name } = conditionOf(change?.key ?? '') ?? {};
  const state = change?.isOver === true ? 'ended' : undefined;
  return kind === undefined
    ? createNotice(at, 'brake', 'info', container, text, '')
    : createNotice(
        at,
        'brake',
        'info',
        container,
        { kind, name: container === null ? name : undefined, state },
        text,
      );
}

function noteNotice(note: Extract<Event, { kind: 'note' }>, at: number): Notice | null {
  const { title, container, text, level, urgent = false, [INTERNAL]: more } = note;
  const subject = more?.about ?? title;
  if (subject === undefined) return null;
  const topic = title === undefined ? 'failover' : 'returned';
  const isUrgent = urgent && more?.isHarmless !== true;
  const urgency = isUrgent ? 'urgent' : urgent || level === 'warn' ? 'warning' : 'info';
  return {
    ...createNotice(at, urgent ? 'needs-person' : topic, urgency, container, subject, text),
    ...splitOffStep({ text, next: more?.next }),
    ...(topic === 'returned' && more?.about !== undefined
      ? { joins: more.about.kind === 'old-copies' ? 'backups' : 'return' }
      : {}),
    ...(more?.about?.guests === undefined
      ? {}
      : { claims: claimsOfMove(more.about.kind, more.about.guests) }),
  };
}

function claimsOfMove(kind: string, guests: readonly string[]): NonNullable<Notice['claims']> {
  const condition = kind === 'failover-started' ? kind : 'failover-cancelled';
  return guests.map((subject) => ({ condition, subject, state: 'event' }));
}

/** For a text that contains its step, as the terminal shows it. A message has the step on a line of its own. */
export function splitOffStep({ text, next }: Pick<Notice, 'text' | 'next'>): { text: string; next?: string } {
  if (next === undefined) return { text };
  const step = next.replace(/\.$/, '');
  const start = text.indexOf(step);
  if (start === -1) return { text, next };
  return {
    text: `${text.slice(0, start).replace(/[;.,]? (→ )?$/, '')}${text.slice(start + step.length)}`,
    next,
  };
}

export function failbackAdvice(guest: string): string {
  return `when some downtime suits you, run \`proxwarden failback ${guest}\` to move back`;
}

function reconciledNotice(
  { container, text, oldCopy, [INTERNAL]: more }: Extract<Event, { kind: 'reconciled' }>,
  at: number,
): Notice {
  const notice = (urgency: Urgency, about: KnownAbout, details: string): Notice =>
    createNotice(at, 'returned', urgency, container, about, details);
  if (oldCopy === undefined)
    return {
      ...notice('info', { kind: 'corrected' }, `done: ${text}`),
      ...(more?.isTidying === true ? { follows: 'failover' } : {}),
    };
  const { label, node, epoch, wasAway, wasRunning, isAtHome } = oldCopy;
  const next =
    oldCopy.isReplaced === true
      ? `${node} seems to be a new installation; run \`proxwarden init\`, which asks before it changes anything`
      : failbackAdvice(container);
  const advice = wasAway && (isAtHome || oldCopy.isReplaced === true) ? { next } : {};
  const old = `the old copy (${label} on ${node})`;
  if (wasRunning)
    return {
      ...notice('warning', { kind: 'old-copy-stopped' }, `${old} was running and has been stopped`),
      ...advice,
    };
  const about: KnownAbout = wasAway ? { kind: 'node-back', name: node } : { kind: 'old-copy-kept' };
  return {
    ...(oldCopy.isReplaced === true
      ? notice('info', { ...about, guests: wasAway ? [] : undefined }, `Proxmox VE still lists ${old}`)
      : notice('info', about, `${old} stays stopped`)),
    ...advice,
    joins: 'return',
    // Several hosts may find the old copy in the same second.
    ...(wasAway ? { outage: `${container} ${label} ${epoch} returned` } : {}),
  };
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
            ...arrivalOf(op),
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
  const about = { kind: 'failover-started' } as const;
  return {
    ...createNotice(at, 'failover', 'warning', event.container, about, event.text),
    key: `${event.operation} started`,
    claims: [{ condition: 'failover-started', subject: event.container, state: 'event' }],
    ...ofOutage(event, 'started'),
    ...(event.since == null ? {} : { follows: 'down' }),
  };
}

function urgencyOfEnd({ status, [INTERNAL]: ending }: Ended): Urgency {
  if (status === 'failed' || status === 'error') return 'urgent';
  return status === 'cancelled' || (ending?.warnings?.length ?? 0) > 0 ? 'warning' : 'info';
}

const REPEAT_MOVE = 'repeat your command once the cause is gone';

function endedNotice(event: Ended, at: number): Notice | null {
  const { operation, of, container, status, text, next, remedies } = event;
  if (of !== 'failover' && of !== 'restart' && of !== 'start') return null;
  const upForMs = event[INTERNAL]?.upForMs ?? 0;
  const topic = of === 'failover' ? 'failover' : 'restart';
  return {
    ...createNotice(at, topic, urgencyOfEnd(event), container, aboutEnd(event), ''),
    ...(status === 'done' ? resultText(event, at) : { text: event.text }),
    key: `${operation} ended`,
    claims: [{ condition: `${topic}-${status}`, subject: container, state: 'event' }],
    ...(status === 'done' ? bundlingOfSuccess(event) : {}),
    // The guest was checked before the backup of its copy, during which its node may have failed.
    ...(status === 'done' && upForMs >= UP_DELAY_MS ? { seenAt: at - upForMs } : {}),
    ...(status === 'cancelled' ? ofOutage(event, `called off: ${text}`) : {}),
    // The usual reason is that the guest's node has returned, and then the guest is about to be up.
    ...(status === 'cancelled' && of === 'failover' && event.since != null ? { joins: 'return' } : {}),
    ...(status === 'cancelled' && event[INTERNAL]?.isPlanned === true
      ? { joins: 'move', next: REPEAT_MOVE }
      : {}),
    ...(next === undefined ? {} : { next, remedies }),
  };
}

function aboutEnd(event: Ended): KnownAbout {
  const { of, status, failback, [INTERNAL]: ending } = event;
  const name = failback === true ? 'failback' : of;
  if (status === 'cancelled')
    return {
      kind: (ending?.statusLabel ?? status) === status ? 'cancelled' : 'no-help',
      name,
      recovery: ending?.isAutomatic === true && event.next === undefined ? 'wait' : undefined,
    };
  if (status !== 'done') return { kind: 'failed', name };
  if (of === 'failover') return aboutArrival(event);
  return { kind: of === 'start' && ending?.wasDown === false ? 'started' : 'up-again' };
}

type Result = Pick<
  Ended,
  'text' | 'failback' | 'node' | 'isStopped' | 'outageMs' | 'uncountedMs' | 'lostMs' | 'backupAt'
> & {
  readonly [INTERNAL]?: Pick<Ending, 'isPlanned' | 'failedNode' | 'followUp' | 'warnings'>;
};

function aboutArrival({
  failback,
  isStopped,
  node,
  outageMs,
  uncountedMs,
  lostMs,
  [INTERNAL]: ending,
}: Result): KnownAbout {
  const hasMoved = isStopped === true || ending?.isPlanned === true;
  return {
    kind: failback === true ? 'failed-back' : hasMoved ? 'moved' : 'up-again',
    name: ending?.failedNode,
    to: node,
    downMs: outageMs == null ? undefined : outageMs + (uncountedMs ?? 0),
    ...(uncountedMs === undefined ? {} : { isUpTo: true }),
    lostMs: lostMs ?? undefined,
  };
}

function resultText(result: Result, now: number): Pick<Notice, 'text' | 'next'> {
  const { followUp, warnings = [] } = result[INTERNAL] ?? {};
  const warning = warnings.length === 0 ? undefined : warnings.join('; ');
  const { text, ...step } = splitOffStep({ text: result.text, next: warning ?? followUp });
  return { text: `${text}${costText(result, now)}`, ...step };
}

function bundlingOfSuccess(event: Ended): Pick<Notice, 'joins' | 'follows' | 'repeats'> {
  const { warnings, upForMs = 0, wasDown = true } = event[INTERNAL] ?? {};
  if (event.of === 'failover')
    return warnings?.length !== 0 || event.next !== undefined
      ? { joins: upForMs < UP_DELAY_MS ? 'move' : 'backups' }
      : { joins: 'move', repeats: `${event.operation} answers` };
  // The start after a boot ends no outage.
  return event.of === 'start' && !wasDown ? { follows: 'down' } : { joins: 'recovery' };
}

/** Describes the downtime and data loss of a failover, as a suffix for its message. */
function costText(
  { outageMs = null, uncountedMs, lostMs = null, backupAt = null }: Result,
  now: number,
): string {
  if (outageMs === null) return '';
  const source = backupAt === null ? '' : ` (restored from the ${formatMoment(backupAt, now)} backup)`;
  const loss = lostMs === null ? '' : ` Data loss: ${formatDuration(lostMs)}${source}.`;
  return `. Downtime: ${outageText(outageMs, uncountedMs)}.${loss}`;
}

/** `what`: the facts, or a title that is worded elsewhere. */
export function createNotice(
  at: number,
  topic: Topic,
  urgency: Urgency,
  container: string | null,
  what: KnownAbout | string,
  text: string,
): Notice {
  const words = typeof what === 'string' ? { title: what } : worded(container, what);
  return {
    key: `${at} ${topic} ${container ?? ''} ${words.title}`,
    at,
    topic,
    urgency,
    container,
    ...words,
    text,
  };
}

/** The facts, and their title for this guest alone. */
export function worded<T extends About>(container: string | null, about: T): { title: string; about: T } {
  const guests = about.guests ?? (container === null ? [] : [container]);
  return { title: titleOf({ ...about, guests }, Infinity) ?? about.kind, about };
}

/** An alert's title and facts, as they are stored. */
export function wordedAlert({ key, container, title, about }: Alert): Pick<Notice, 'title' | 'about'> {
  if (about === null) return { title: title ?? key };
  const { kind = key, name } = conditionOf(key) ?? {};
  const words = worded(container, { kind, ...(name === '' || name === container ? {} : { name }), ...about });
  return { ...words, title: title ?? words.title };
}

export interface AlertContent extends Pick<Notice, 'follows' | 'joins' | 'remedies'> {
  readonly container: string | null;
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
  /** What differs from the kind and the subject of the key. Null: only `title` words it. */
  readonly about?: Partial<KnownAbout> | null;
  /** The heading in `status`, if it is not the title from the catalogue. */
  readonly title?: string;
  /** For a broken inventory: identifies the error, whatever its wording. */
  readonly fingerprint?: string;
  /** What the alert covers, such as guests. It is sent again as soon as it covers more. */
  readonly parts?: string[] | undefined;
  /** Both as in `Need`. */
  readonly isUnknown?: true;
  readonly isAboutCopies?: true | undefined;
  /** When the trouble began, if that may be long before the alert. */
  readonly beganAt?: number | undefined;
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
