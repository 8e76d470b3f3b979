/** The first line of `status`, its table of guests, and the notes about their predictions. Pure. */

import type { Unchecked } from '../../decide/nodes/current-prediction.ts';
import { withoutLatency, withoutPassedChecks } from '../../model/fragments.ts';
import { INTERNAL } from '../../model/internal.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { groupBy } from '../../util/lists.ts';
import { counted, listed } from '../../util/text.ts';
import { formatDuration, formatMoment, formatSpan, HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import { table } from '../formats/tables.ts';
import { PROTECTIONS, type GuestStatus, type Protection } from './protection.ts';
import { locationCell } from './status-table.ts';

const MAX_NAMED = 3;

/** What is said of one guest, and of several. The caller explains `unwatched`, which concerns all. */
const REASONS: Readonly<Partial<Record<Protection, readonly [one: string, several: string]>>> = {
  down: ['is down', 'are down'],
  'action-required': ['requires action', 'require action'],
  unknown: ['may be down', 'may be down'],
  stopped: ['is stopped', 'are stopped'],
  maintenance: ['is in maintenance', 'are in maintenance'],
  monitored: ['is only monitored', 'are only monitored'],
  'no-failover': ['cannot fail over', 'cannot fail over'],
  'no-backup': ['has no recent backup', 'have no recent backup'],
  unchecked: ['is up, but its failover is not checked', 'are up, but their failover is not checked'],
};

/** `4 of 5 guests are protected; db is down`. `obstacle`: why no run acts on any guest. */
export function verdictText(guests: readonly GuestStatus[], obstacle: string | null): string {
  const groups = groupBy(guests, ({ protection }) => protection);
  const share = (n: number, what: string): string =>
    `${n} of ${counted(guests.length, 'guest')} ${n === 1 || guests.length === 1 ? 'is' : 'are'} ${what}`;
  // "0 protected" would be as unfounded as "all protected".
  const isOpen = groups.has('unchecked') && !groups.has('protected');
  const reasons = PROTECTIONS.flatMap((protection) => {
    const [those, phrases] = [groups.get(protection), REASONS[protection]];
    if (those === undefined || phrases === undefined) return [];
    // Beside a guest that is down, it would seem to be about that one.
    if (isOpen && protection === 'unchecked') return groups.has('down') ? [] : 'failover is not checked';
    return `${namesOf(those)} ${phrases[those.length === 1 ? 0 : 1]}`;
  });
  const head = isOpen
    ? share(guests.filter(({ verdict }) => verdict === 'healthy').length, 'up')
    : share(groups.get('protected')?.length ?? 0, 'protected');
  return [head, ...(obstacle === null ? [] : [obstacle]), ...reasons].join('; ');
}

function namesOf(guests: readonly GuestStatus[]): string {
  return listed(
    guests.map(({ container }) => container),
    MAX_NAMED,
  );
}

/** A row for each guest, and below it whatever is unusual. `seenAt`: until when an outage is known to have lasted. */
export function guestTable(guests: readonly GuestStatus[], seenAt: number, width: number): string {
  return table(
    ['GUEST', 'HEALTH', 'LOCATION', 'IF ITS NODE FAILS'],
    guests.map((guest) => [guest.container, healthCell(guest, seenAt), locationCell(guest), riskCell(guest)]),
    width,
    [],
    guests.map(({ detail }) => withoutPassedChecks(withoutLatency(detail))),
  );
}

function healthCell({ protection, verdict, downSince }: GuestStatus, seenAt: number): string {
  if (protection !== 'down') return verdict;
  const ms = seenAt - (downSince ?? seenAt);
  if (ms < 1000) return 'down';
  return `down for ${formatSpan(ms < MINUTE_MS ? ms : ms - (ms % MINUTE_MS))}`;
}

function riskCell({ protection, verdict, ifNodeDies, lossMs }: GuestStatus): string {
  if (verdict !== 'healthy') return '-';
  if (protection === 'no-failover' || ifNodeDies === 'blocked' || ifNodeDies === 'nothing')
    return 'stays down';
  if (ifNodeDies === null) return 'not checked';
  if (lossMs === null) return 'fails over';
  // A stated loss is never smaller than the real one.
  const unit = lossMs > 3 * HOUR_MS ? HOUR_MS : MINUTE_MS;
  return `loses up to ${formatDuration(Math.max(Math.ceil(lossMs / unit), 1) * unit)} of data`;
}

/**
 * Each fact about the predictions once. `predictedAt` null: there is none. `isCalm`: no other step comes first, so
 * `audit` is advised.
 */
export function predictionNotes(
  guests: readonly GuestStatus[],
  {
    predictedAt,
    isCalm,
    now,
  }: { readonly predictedAt: number | null; readonly isCalm: boolean; readonly now: number },
): string[] {
  const up = guests.filter(({ verdict, mode }) => verdict === 'healthy' && mode === 'protect');
  const audit = (purpose: string): string =>
    isCalm ? `; ${purpose}, run ${textOf(proxwarden('audit'))}` : '';
  const of = (those: readonly GuestStatus[]): string =>
    those.length === up.length ? '' : ` of ${namesOf(those)}`;
  const manual = up.filter(({ ifNodeDies }) => ifNodeDies === 'by-hand');
  const blocked = up.filter(({ protection }) => protection === 'no-failover');
  const unchecked = groupBy(
    up.filter(({ protection }) => protection === 'unchecked'),
    (guest) => sinceText(guest[INTERNAL]?.unchecked ?? { kind: 'never' }),
  );
  const assumes = predictedAt !== null && up.some((guest) => guest[INTERNAL]?.assumesBackups === true);
  return [
    ...(manual.length === 0 ? [] : [`if a node fails, the failover${of(manual)} needs your confirmation`]),
    ...(blocked.length === 0 || !isCalm ? [] : [`${namesOf(blocked)} would stay down${audit('to see why')}`]),
    ...[...unchecked].map(
      ([since, those]) => `failover${of(those)} not checked ${since}${audit('to check it')}`,
    ),
    ...(assumes
      ? [`the data loss assumes that the backup jobs have succeeded since ${formatMoment(predictedAt, now)}`]
      : []),
  ];
}

function sinceText(why: Unchecked): string {
  switch (why.kind) {
    case 'never':
      return 'yet';
    case 'inventory':
      return 'since the inventory changed';
    case 'move':
      return 'since the move';
    case 'offline':
      return `since ${why.node} went offline`;
    case 'returned':
      return `since ${why.node} returned`;
    case 'maintenance':
      return `since ${why.node} entered or left maintenance`;
    case 'storage':
      return `since the state of ${why.storage} changed`;
  }
}
