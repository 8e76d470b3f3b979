/** Words what a failover costs. What several guests share is stated once. `each`: the facts of one guest each. Pure. */

import { formatRoughDuration } from '../../../decide/times/estimates.ts';
import type { About } from '../../../model/about.ts';
import { groupBy } from '../../../util/lists.ts';
import { listed, plainText } from '../../../util/text.ts';
import {
  DAY_MS,
  formatDuration,
  formatMoment,
  formatSpan,
  formatStamp,
  MINUTE_MS,
} from '../../../util/units.ts';

const VOLID_MAX = 300;

type Figure = 'backupAt' | 'lostMs' | 'downMs' | 'failbackMs';
type Having<K extends Figure> = About & Record<K, number>;

function has<K extends Figure>(figure: K): (about: About) => about is Having<K> {
  return (about): about is Having<K> => about[figure] !== undefined;
}

/** The facts in which the figure is known, the highest first. */
function having<K extends Figure>(each: readonly About[], figure: K): Having<K>[] {
  return each.filter(has(figure)).toSorted((a, b) => b[figure] - a[figure]);
}

/** `others`: the guests of the same node whose backups are not known yet. */
export function failoverCost(each: readonly About[], now: number, others: readonly string[] = []): string {
  const known = having(each, 'backupAt');
  const backupAt = known.at(-1)?.backupAt;
  if (backupAt === undefined) {
    if (each.some(({ obstacle, lostMs }) => obstacle !== undefined && lostMs === undefined))
      return 'No failover is possible now.';
    return guestsOf(each) === ''
      ? ''
      : 'The data loss of a failover is unknown, and reaches back to the last backup.';
  }
  const whose =
    known.length < each.length + others.length ? ` of ${guestsOf(each.filter(has('backupAt')))}` : '';
  const isUpTo = known.some(
    (about) => about.isUpTo === true || !isClose(now - backupAt, now - about.backupAt),
  );
  return `A failover${whose} loses ${isUpTo ? 'at most ' : ''}the changes since ${timeOf(backupAt, now)} (${formatSpan(now - backupAt)} ago).`;
}

/** The loss that all guests share, which may be empty, and then a line for each guest. */
export function arrivalLines(each: readonly About[], now: number): [string, ...string[]] {
  const losses = having(each, 'lostMs').filter(({ lostMs }) => lostMs > 0);
  const [worst] = losses;
  // A guest on a working node is backed up after its failure, which leaves no loss to state.
  const isShared =
    worst !== undefined &&
    losses.length === each.length &&
    losses.every(({ lostMs }) => isClose(worst.lostMs, lostMs));
  const areApart = new Set(each.map(({ to }) => to)).size > 1;
  const lineOf = (about: About): string => {
    const { copy, to, downMs, isUpTo } = about;
    const loss = isShared ? undefined : losses.find((one) => one === about);
    const place = [copy, areApart && to !== undefined ? `on ${to}` : undefined].filter(Boolean).join(' ');
    const facts = [
      ...(place === '' ? [] : [`is now ${place}`]),
      ...(downMs === undefined
        ? []
        : [`was down for ${isUpTo === true ? 'up to ' : ''}${downtimeOf(downMs)}`]),
      ...(loss === undefined ? [] : [`lacks the changes ${lostPeriod(loss, now)}`]),
    ];
    return facts.length === 0
      ? ''
      : `${guestsOf([about])} ${facts.join(', ').replace(/, (?=[^,]*$)/, ', and ')}.`;
  };
  return [isShared ? `The changes ${lostPeriod(worst, now)} are missing.` : '', ...each.map(lineOf)];
}

/** One line for the guests that were down equally long. */
export function downtimeLines(each: readonly About[], now: number): string[] {
  const downtime = ({ downMs, downSince, isUpTo }: Having<'downMs'>): string =>
    `${isUpTo === true ? 'up to ' : ''}${downtimeOf(downMs)}${downSince === undefined ? '' : ` (from ${timeOf(downSince, now)})`}`;
  return [...groupBy(each.filter(has('downMs')), downtime)].map(([text, group]) =>
    group.length === each.length
      ? `Downtime: ${text}.`
      : `${guestsOf(group)} ${group.length > 1 ? 'were' : 'was'} down for ${text}.`,
  );
}

/** Names only the guest that takes longest. `failback` shows the time of each before it asks. */
export function failbackCost(each: readonly About[]): string {
  const known = having(each, 'failbackMs');
  const [longest] = known;
  if (longest === undefined) return '';
  const rank = each.length > 1 && known.length === each.length ? ', which takes longest,' : '';
  return `A failback stops ${guestsOf([longest])}${rank} for about ${formatRoughDuration(longest.failbackMs)}.`;
}

/** For the old copies on a node that has returned. */
export function oldCopyLines(each: readonly About[], node: string): string[] {
  const namesOf = (some: readonly About[]): string =>
    listed(
      some.flatMap(({ copy, guests = [] }) => copy ?? guests),
      Infinity,
    );
  const withChanges = each.filter(({ hasLostChanges }) => hasLostChanges === true);
  const isOne = withChanges.length === 1;
  const which = withChanges.length < each.length ? namesOf(withChanges) : isOne ? 'It' : 'They';
  return [
    `Do not start the old ${namesOf(each)} on ${node}. ProxWarden keeps ${each.length > 1 ? 'them' : 'it'} stopped.`,
    withChanges.length === 0 ? '' : `${which} ${isOne ? 'has' : 'have'} the changes that the failover lost.`,
  ];
}

export function failbackLines(each: readonly About[], now: number): string[] {
  const archived = each.filter(({ archive }) => archive !== undefined);
  const which = archived.length === 1 ? 'this archive, which stays' : 'these archives, which stay';
  return [
    ...arrivalLines(
      each.filter((about) => !archived.includes(about)),
      now,
    ),
    archived.length === 0
      ? ''
      : `The changes that the failover lost are in ${which} until you run \`cleanup\`:`,
    ...archived.map(
      (about) =>
        `${each.length > 1 ? `${guestsOf([about])}: ` : ''}${plainText(about.archive ?? '', VOLID_MAX)}`,
    ),
  ];
}

/** A job backs its guests up one after another, so their losses differ a little. */
export function isClose(mostMs: number, ms: number): boolean {
  return mostMs - ms <= mostMs / 10 + MINUTE_MS;
}

function guestsOf(each: readonly About[]): string {
  return listed(each.flatMap(({ guests = [] }) => guests));
}

/** An outage is counted from the poll that finds it, so it is rounded up. */
function downtimeOf(ms: number): string {
  return formatDuration(ms < MINUTE_MS ? ms : Math.ceil(ms / MINUTE_MS) * MINUTE_MS);
}

function lostPeriod({ backupAt, lostMs }: Having<'lostMs'>, now: number): string {
  const span = formatSpan(lostMs);
  return backupAt === undefined ? `of the last ${span}` : `since ${timeOf(backupAt, now)} (${span})`;
}

function timeOf(at: number, now: number): string {
  return formatMoment(at, now).replace(formatStamp(now - DAY_MS).slice(0, 10), 'yesterday');
}
