/** Reports how the outages of the first week without `auto: true` would have been handled. Pure. */

import { failoverCost, outageText } from '../../../decide/times/cost.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { EventRecord, Operation } from '../../../model/operation.ts';
import type { State } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { advice, type Advice } from '../../../util/advice.ts';
import { counted, listed } from '../../../util/text.ts';
import { formatSpan, formatStamp } from '../../../util/units.ts';

export interface Trial {
  readonly events: readonly EventRecord[];
  readonly journals: readonly Operation[];
  /** Those of this period. */
  readonly alarms: NonNullable<State['pastAlarms']>;
  /** The clusters in which a failover can work without a confirmation. */
  readonly unattended: ReadonlySet<string>;
  /** Protected guests that are not failed over automatically. */
  readonly guests: readonly ProtectedGuest[];
  /** Names of the guests that passed a test restore. */
  readonly tested: ReadonlySet<string>;
  /** The predicted outcome for each guest if its node fails. */
  readonly ifNodeDies: Readonly<Record<string, string>>;
  /** Epoch ms. */
  readonly since: number;
}

/** The message. Its step is the command that enables automatic failover, where that can work. */
export function trialReport(trial: Trial): { readonly text: string; readonly next: Advice | undefined } {
  const outages = outagesOf(trial);
  // The report may be late, and the trial begins again when the state is lost.
  const period = `since ${formatStamp(trial.since).slice(0, -3)}`;
  const summary =
    outages.length === 0
      ? `No guest was failed over ${period}.`
      : `${counted(outages.length, 'outage')} ${period}: ${listed(outages, Infinity)}.`;
  const next = trial.alarms.some(({ container }) => container === null) ? undefined : adviceOf(trial);
  return {
    text:
      next === undefined
        ? `${summary} If a node fails, ProxWarden alerts you, and you confirm the failover.`
        : summary,
    next,
  };
}

function outagesOf({ events, journals, alarms, guests, ifNodeDies, since }: Trial): string[] {
  const failovers = journals.flatMap((op) => {
    const { outageMs, uncountedMs } = failoverCost(op);
    const { container, createdAt } = op;
    const isOwn = createdAt >= since && guests.some(({ name }) => name === container);
    return isOwn && outageMs !== null
      ? { container, createdAt, lasted: outageText(outageMs, uncountedMs) }
      : [];
  });
  const others = events.flatMap(({ kind, container, since: from, until, uncountedMs }) => {
    const guest = guests.find(({ name }) => name === container);
    if (kind !== 'availability' || guest === undefined) return [];
    if (from === undefined || until === undefined || from < since) return [];
    if (failovers.some((op) => op.container === container && from <= op.createdAt && op.createdAt <= until))
      return [];
    const text = `${guest.name} for ${outageText(until - from, uncountedMs)}`;
    return { container, at: until, text, outcome: wouldBe(guest, until - from, ifNodeDies[guest.name]) };
  });
  const known = [
    ...failovers.map(({ container, createdAt, lasted }) => ({
      container,
      at: createdAt,
      text: `${container} for ${lasted} (failed over)`,
    })),
    ...others.map(({ text, outcome, ...outage }, n) => ({
      ...outage,
      text: `${text} (${outcome === others[n - 1]?.outcome ? 'likewise' : outcome})`,
    })),
  ];
  const unlogged = alarms.flatMap(({ container, since: from, until }) => {
    const span = formatSpan(until - from);
    if (container === null) return `${span} in which ProxWarden could not watch your guests`;
    return known.some((one) => one.container === container && from <= one.at && one.at <= until)
      ? []
      : `${container} for about ${span}`;
  });
  return [...known.map(({ text }) => text), ...unlogged];
}

function adviceOf({ guests, tested, unattended }: Trial): Advice | undefined {
  const candidates = guests.filter(({ cluster }) => unattended.has(cluster));
  if (candidates.length === 0) return undefined;
  const ready = candidates.filter(({ name }) => tested.has(name)).map(({ name }) => name);
  return ready.length === 0
    ? advice`to enable automatic failover, first test the restores with ${proxwarden('drill', [], { all: true })}, then run ${proxwarden('init', [], { auto: true })}`
    : advice`run ${proxwarden('init', [], { auto: true })} to enable automatic failover for the guests that passed a test restore: ${listed(ready, 20)}`;
}

function wouldBe(
  { serviceGraceMs, nodeGraceMs }: ProtectedGuest,
  ms: number,
  ifNodeDies: string | undefined,
): string {
  if (ms <= Math.min(serviceGraceMs, nodeGraceMs)) return 'recovered within the grace period';
  return ifNodeDies === 'blocked'
    ? 'a failover from a failed node would have been blocked; see `proxwarden audit`'
    : 'would have been restarted or failed over';
}
