/** A notice is one fact for a message. An alert is a condition, which becomes a notice when it is due. Pure. */

import * as z from 'zod';
import { StoredAbout, withFacts, type About } from '../../../model/about.ts';
import { conditionOf, type ConditionKey } from '../../../model/conditions.ts';
import type { Topic } from '../../../model/inventory/notify.ts';
import { Claim } from '../../../model/items.ts';
import { OwnerStep } from '../../../model/owner-step.ts';
import type { Need } from '../../../model/state/need.ts';
import { StoredAdvice } from '../../../model/steps/stored.ts';
import { advice, type Advice, type Step } from '../../../util/advice.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { titleOf } from './catalogue.ts';
import { claimsOf } from './items.ts';

export const Notice = z.object({
  /** Deduplication key: each fact is reported once. */
  key: z.string(),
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
  next: StoredAdvice.optional(),

  /** Set if the step is about an outage. */
  step: OwnerStep.optional(),
  /** It reports what the owner has done, which uses up the earlier steps of an outage. */
  isAnswer: z.literal(true).optional(),
  /** What the notice states, for `items`. Default: an event of its topic. */
  claims: z.array(Claim).optional(),
  /** The first warning about a condition. If that ends before the delivery, it has cost nothing and is no news. */
  isDispensable: z.literal(true).optional(),
  /** What the operator is asked to decide: a failover from this node (`cluster/node`). */
  action: z.object({ kind: z.literal('failover'), place: z.string() }).optional(),
});
export type Notice = z.infer<typeof Notice>;

/** How long the notice that a guest is up waits for the end of its failover: long enough to back up a small copy. */
export const UP_DELAY_MS = 60_000;

/** How long a message that asks for nothing holds, unless it names a later time. */
export const HOLD_MS = 20 * MINUTE_MS;

export type Urgency = Notice['urgency'];

/**
 * The key in `needs` of an alert or its all-clear. Their own keys are `KEY TIME` and `KEY over SINCE`; 0.11.0 has queued some
 * with `newer`.
 */
export function needKeyOf({ topic, key, at }: Notice): string | undefined {
  const [, condition, over, time] = /^(.+?)( over)? ([\d.]+)(?: newer)?$/.exec(key) ?? [];
  return topic === 'needs-person' && (over !== undefined || Number(time) === at) ? condition : undefined;
}

/** An alert with the current content of its condition. */
export function withNeed(notice: Notice, need: Need): Notice {
  const { text, next, step, parts } = need;
  // The failure of an operation says more than that the guest is down.
  const { title, about } = notice.about?.kind === 'failed' && need.about?.kind === 'down' ? notice : need;
  return {
    ...notice,
    // A reminder's title may end with the duration.
    title: notice.title.startsWith(title) ? notice.title : title,
    about: about && { ...about, since: notice.about?.since },
    text,
    next,
    step,
    action: parts?.includes(notice.action?.place ?? '') === true ? notice.action : undefined,
    claims: claimsOf(
      { key: needKeyOf(notice) ?? '', parts, about },
      need.isUnknown === true ? 'unknown' : 'present',
    ),
  };
}

/** A notice that was held back on purpose, and so is not late. */
export function asOf(notice: Notice, at: number): Notice {
  const condition = needKeyOf(notice);
  return { ...notice, at, key: condition === undefined ? notice.key : `${condition} ${at}` };
}

/** Some notices name a node with its cluster. */
export function nodeIn(about: About | undefined): string {
  return about?.name?.split('/').at(-1) ?? '';
}

export function failbackAdvice(failback: Step): Advice {
  return advice`when some downtime suits you, run ${failback} to move back`;
}

/** `what`: the facts, or a title that is worded elsewhere. */
export function createNotice(
  at: number,
  topic: Topic,
  urgency: Urgency,
  container: string | null,
  what: About | string,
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
  return { title: titleOf({ ...about, guests }, Infinity), about };
}

/** An alert's title and facts, as they are stored. */
export function wordedAlert({ key, container, title, about }: Alert): Pick<Notice, 'title' | 'about'> {
  if (about === null) return { title: title ?? key };
  const { kind = 'container', name } = conditionOf(key) ?? {};
  const words = worded(
    container,
    withFacts({ kind }, { ...(name === '' || name === container ? {} : { name }), ...about }),
  );
  return { ...words, title: title ?? words.title };
}

export interface AlertContent extends Pick<Notice, 'step'> {
  readonly container: string | null;
  readonly text: string;
  /** The operator's next step. */
  readonly next?: Advice | undefined;
  readonly action?: Notice['action'];
}

/** A condition that requires operator action. */
export interface Alert extends AlertContent {
  /** Identifies the alert across runs. */
  readonly key: ConditionKey;
  /** What differs from the kind and the subject of the key. Null: only `title` words it. */
  readonly about?: Partial<About> | null;
  /** The heading in `status`, if it is not the title from the catalogue. */
  readonly title?: string;
  /** For a broken inventory: identifies the error, whatever its wording. */
  readonly fingerprint?: string;
  /** What the alert covers, such as guests. It is sent again as soon as it covers more. */
  readonly parts?: string[] | undefined;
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
