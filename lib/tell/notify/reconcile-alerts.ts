/** Decides which alerts are sent, repeated or resolved in a run. Pure. */

import { measuredIntervalMs } from '../../decide/health/poll-rate.ts';
import { inheritSent, sentOf } from '../../model/state/need.ts';
import type { State } from '../../model/state/state.ts';
import { getOwn } from '../../util/lists.ts';
import { DAY_MS, formatDuration, formatMoment, formatSince, HOUR_MS } from '../../util/units.ts';
import { claimsOf } from './items.ts';
import { createNotice, type Alert, type AlertContent, type Notice } from './notices.ts';
import { resolutionOf, type Present } from './resolved.ts';

/** The first and the longest interval between reminders. */
const URGENT = { firstMs: 4 * HOUR_MS, lastMs: DAY_MS } as const;
const MAX_REMINDER_MS = 30 * DAY_MS;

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
 * that are new, due for a reminder, or resolved.
 */
export function reconcileAlerts(
  known: State['needs'],
  needs: readonly Alert[],
  {
    now,
    repeatMs,
    unsettled,
    up = new Set(),
    down = [],
    movedAt = new Map(),
    hasNodeReturned = false,
    hasOfflineNode,
    hasPeer,
  }: FoldInput,
): { readonly ledger: State['needs']; readonly notices: readonly Notice[] } {
  const ledger: State['needs'] = {};
  const notices: Notice[] = [];
  const addNotice = (
    key: string,
    urgency: Notice['urgency'],
    { container, title, text, ...more }: AlertContent & Pick<Notice, 'claims'>,
  ): void =>
    void notices.push({
      ...createNotice(now, 'needs-person', urgency, container, title, text),
      ...more,
      key,
    });
  for (const { key, delayMs = 0, reminderMs, isHarmless = reminderMs !== undefined, ...alert } of needs) {
    const { replacesDown, action, follows, joins, ...stored } = alert;
    const { parts, isUnknown, fingerprint: _, isAboutCopies: _copies, ...content } = stored;
    const earlier = getOwn(known, key);
    // The earlier condition has ended, and this is another one, such as the failure of the guest's new node.
    const isAnother =
      earlier?.dormant === true && (earlier.title !== content.title || content.container === null);
    const before = isAnother ? undefined : earlier;
    const sent = sentOf(earlier);
    const coversMore = parts?.some((part) => sent?.parts?.includes(part) === false) === true;
    // If the clock was set back, restart the timer.
    const since = Math.min(before?.since ?? now, now);
    const toldAt = before?.toldAt == null || coversMore ? null : Math.min(before.toldAt, now);
    const due =
      toldAt === null
        ? now - since >= delayMs
        : now - toldAt >= reminderInterval(toldAt - since, reminderMs, repeatMs);
    const lasts = toldAt === null ? '' : ` (for ${formatSince(since, now)})`;
    if (due)
      addNotice(`${key} ${now}`, isHarmless ? 'warning' : 'urgent', {
        ...content,
        ...(replacesDown === undefined ? {} : { replacesDown }),
        ...(action === undefined ? {} : { action }),
        ...(toldAt === null ? { follows, joins } : {}),
        title: `${content.title}${lasts}`,
        claims: claimsOf({ key, parts }, isUnknown === true ? 'unknown' : 'present'),
      });
    // A part may be missing after a failed read. Only what was seen to recover is news when it fails again.
    const lasting = sent?.parts?.filter(
      (part) => !isAnother && !up.has(part) && !up.has(content.container ?? part),
    );
    ledger[key] = inheritSent(
      { since, toldAt: due ? now : toldAt, ...stored },
      sent && { ...sent, parts: lasting },
    );
  }
  const open = needs.map(({ key }) => key);
  const raised = needs.flatMap(({ key, parts = [] }) =>
    key.startsWith('ahead ') && !Object.hasOwn(known, key) ? parts : [],
  );
  for (const [key, entry] of Object.entries(known)) {
    const { container, title, parts } = entry;
    const toldAt = sentOf(entry)?.at;
    if (toldAt === undefined || Object.hasOwn(ledger, key)) continue;
    // Another obstacle has taken this one's place, and may only hide it.
    if (key.startsWith('ahead ') && parts?.every((part) => raised.includes(part)) === true) continue;
    if (container === null ? key === 'sight' && down.length > 0 : unsettled.has(container)) {
      ledger[key] = { ...entry, dormant: true };
      continue;
    }
    const resolution = resolutionOf(
      { key, title, toldAt },
      { up, open, down, movedAt, hasNodeReturned, hasOfflineNode, hasPeer },
    );
    if (resolution !== null)
      addNotice(`${key} over ${now}`, 'info', {
        container,
        ...resolution,
        claims: claimsOf({ key }, 'resolved'),
      });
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
