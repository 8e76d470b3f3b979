/** Decides which alerts are sent, repeated or resolved in a run. Pure. */

import { reminderInterval } from '../../../decide/alerts/reminders.ts';
import { measuredIntervalMs } from '../../../decide/health/poll-rate.ts';
import { kindOf } from '../../../model/conditions.ts';
import { inheritSent, sentOf } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { advice } from '../../../util/advice.ts';
import { getOwn } from '../../../util/lists.ts';
import { DAY_MS, formatDuration, formatMoment, formatSince } from '../../../util/units.ts';
import { claimsOf } from '../facts/items.ts';
import { createNotice, wordedAlert, type Alert, type Notice } from '../facts/notices.ts';
import { resolutionOf, type Present } from './resolved.ts';

interface FoldInput extends Partial<Omit<Present, 'open'>> {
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
 * that are new, due for a reminder, or resolved. `asking`: one for each due alert with a step for an outage, whose changes
 * its incident reports.
 */
export function reconcileAlerts(
  known: State['needs'],
  needs: readonly Alert[],
  { now, repeatMs, unsettled, ...given }: FoldInput,
): {
  readonly ledger: State['needs'];
  readonly notices: readonly Notice[];
  readonly asking: readonly Notice[];
} {
  const present: Present = { up: new Set(), down: [], movedAt: new Map(), ...given, open: needs };
  const { up, down } = present;
  const ledger: State['needs'] = {};
  const notices: Notice[] = [];
  const asking: Notice[] = [];
  for (const alert of needs) {
    const { entry, notice, isNews } = reconcileOpenAlert(alert, getOwn(known, alert.key), {
      now,
      repeatMs,
      up,
    });
    ledger[alert.key] = entry;
    if (notice !== null && isNews) notices.push(notice);
    if (notice?.step !== undefined) asking.push(notice);
  }
  const raised = needs.flatMap(({ key, parts, about }) =>
    kindOf(key) === 'ahead' && !Object.hasOwn(known, key) ? (parts ?? about?.guests ?? []) : [],
  );
  for (const [key, entry] of Object.entries(known)) {
    const { container, parts = entry.about?.guests } = entry;
    if (sentOf(entry) === undefined || Object.hasOwn(ledger, key)) continue;
    // Another obstacle has taken this one's place, and may only hide it.
    if (kindOf(key) === 'ahead' && parts?.every((part) => raised.includes(part)) === true) continue;
    // The alarm about a node stands for the guests in its title, or for all.
    const guests = entry.about?.guests ?? [];
    const isAwaited = (name: string): boolean => guests.length === 0 || guests.includes(name);
    if (container === null ? key === 'sight' && down.some(isAwaited) : unsettled.has(container)) {
      ledger[key] = { dormantAt: now, ...entry, dormant: true };
      continue;
    }
    const resolution = resolutionOf(key, entry, present);
    if (resolution === null) continue;
    const claims = claimsOf({ key }, 'resolved');
    const about = resolution.about && { ...resolution.about, wasUrgent: entry.wasUrgent };
    notices.push(alertNotice(`${key} over ${entry.since}`, now, 'info', { ...resolution, about, claims }));
  }
  return { ledger, notices, asking };
}

type LedgerEntry = State['needs'][string];

/** The record of an alert that applies in this run, and its notice once it is due. `isNews`: it is new, or a reminder. */
function reconcileOpenAlert(
  given: Alert,
  earlier: LedgerEntry | undefined,
  { now, repeatMs, up }: Pick<FoldInput, 'now' | 'repeatMs'> & Pick<Present, 'up'>,
): { readonly entry: LedgerEntry; readonly notice: Notice | null; readonly isNews: boolean } {
  const {
    key,
    delayMs = 0,
    reminderMs,
    isHarmless = reminderMs !== undefined,
    about: _about,
    action,
    beganAt = now,
    ...alert
  } = given;
  const stored = { ...alert, ...wordedAlert(given) };
  const { parts, isUnknown, fingerprint: _, isAboutCopies: _copies, ...content } = stored;
  const isAnother = isAnotherCondition(earlier, content);
  const before = isAnother ? undefined : earlier;
  const sent = sentOf(earlier);
  const coversMore = parts?.some((part) => sent?.parts?.includes(part) === false) === true;
  // If the clock was set back, restart the timer.
  const since = Math.min(before?.since ?? now, now);
  const toldAt = before?.toldAt == null ? null : Math.min(before.toldAt, now);
  const isReminder =
    toldAt !== null && now - toldAt >= reminderInterval(toldAt - since, reminderMs, repeatMs);
  const sentAt = coversMore && !isReminder ? null : toldAt;
  const due = sentAt === null ? now - since >= delayMs : isReminder;
  // A part may be missing after a failed read. Only what was seen to recover is news when it fails again.
  const lasting = sent?.parts?.filter(
    (part) => !isAnother && !up.has(part) && !up.has(content.container ?? part),
  );
  const asks = content.step !== undefined && now - since >= delayMs;
  const wasUrgent = earlier?.wasUrgent === true || ((due || asks) && !isHarmless);
  const entry = inheritSent(
    { since, toldAt: due ? now : sentAt, ...stored, ...(wasUrgent ? { wasUrgent } : {}) },
    sent && { ...sent, parts: lasting },
  );
  if (!due && !asks) return { entry, notice: null, isNews: false };
  const notice = alertNotice(`${key} ${now}`, now, isHarmless ? 'warning' : 'urgent', {
    ...content,
    ...(action === undefined ? {} : { action }),
    ...(isReminder ? reminderOf(content, Math.min(since, beganAt), now) : {}),
    // The outages of a guest that fails repeatedly have no messages of their own.
    ...(isHarmless && sent === undefined && kindOf(key) !== 'again' ? { isDispensable: true } : {}),
    claims: claimsOf({ ...stored, key }, isUnknown === true ? 'unknown' : 'present'),
  });
  return { entry, notice, isNews: due };
}

/** Whether the earlier condition has ended, and this is another one, such as the failure of the guest's new node. */
function isAnotherCondition(
  earlier: LedgerEntry | undefined,
  { title, container }: Pick<Notice, 'title' | 'container'>,
): boolean {
  return earlier?.dormant === true && (earlier.title !== title || container === null);
}

function reminderOf(
  { title, about }: Pick<Notice, 'title' | 'about'>,
  since: number,
  now: number,
): Pick<Notice, 'title' | 'about'> {
  return about === undefined
    ? { title: `${title} (for ${formatSince(since, now)})` }
    : { title, about: { ...about, since } };
}

function alertNotice(
  key: string,
  at: number,
  urgency: Notice['urgency'],
  content: Omit<Notice, 'key' | 'at' | 'topic' | 'urgency'>,
): Notice {
  return { key, at, topic: 'needs-person', urgency, ...content };
}

/**
 * The notice after a day or more without a run, which could not be reported at the time. `runs`: the times of the
 * latest runs.
 */
export function noticeOfGap(runs: readonly number[]): Notice[] {
  const [before, now] = runs.slice(-2);
  if (before === undefined || now === undefined) return [];
  const gapMs = now - before;
  const usualMs = measuredIntervalMs(runs);
  if (gapMs < DAY_MS || (usualMs !== null && gapMs < 2 * usualMs)) return [];
  const next = advice`unless the gap was planned, find its cause with ${proxwarden('doctor')}`;
  const text = `no guest was monitored or protected for ${formatDuration(gapMs)}, between ${formatMoment(before, now)} and now`;
  return [{ ...createNotice(now, 'needs-person', 'warning', null, { kind: 'gap' }, text), next }];
}
