/** Chooses the next guest to test. Pure. */

import type { Observation } from '../../../model/cluster/observation.ts';
import type { DrillHistory } from '../../../model/copies/drill.ts';
import type { Decision } from '../../../model/decision.ts';
import type { ProtectedGuest, Inventory } from '../../../model/inventory/inventory.ts';
import type { Operation } from '../../../model/operation.ts';
import type { State } from '../../../model/state/state.ts';
import { DAY_MS, MINUTE_MS } from '../../../util/units.ts';
import { isHealthyAndIdle, whyBackgroundWorkWaits } from './background-work.ts';

/** A test that has just started may have no journal yet. */
const JOURNAL_DELAY_MS = 5 * MINUTE_MS;

type ByName<T> = Readonly<Record<string, T>>;

/** Guests that were never tested come first, then those with the oldest test. */
export function leastRecentlyTestedFirst(
  guests: readonly ProtectedGuest[],
  drilled: ByName<DrillHistory>,
): ProtectedGuest[] {
  const testedAt = ({ name }: ProtectedGuest): number => drilled[name]?.last.at ?? 0;
  return guests.toSorted((a, b) => testedAt(a) - testedAt(b) || a.priority - b.priority);
}

export interface DrillDueInput {
  readonly inventory: Pick<Inventory, 'guests'>;
  readonly state: Pick<State, 'paused' | 'maintenance'>;
  readonly observation: Observation;
  readonly decisions: readonly Decision[];
  /** All operations that are in progress. */
  readonly running: readonly Operation[];
  readonly drilled: ByName<DrillHistory>;
  /** By guest: when a test without a result was last started or found impossible. */
  readonly untested: ByName<{ readonly at: number }>;
  readonly now: number;
  /** The time of day on the ProxWarden host, in minutes. */
  readonly minute: number;
}

/** The guest to test now; null if none is due or other work takes priority. */
export function dueForDrill(input: DrillDueInput): ProtectedGuest | null {
  const { inventory, drilled, untested, now, minute } = input;
  const begun = Object.values(untested).some(({ at }) => Math.abs(now - at) < JOURNAL_DELAY_MS);
  const due = Object.values(inventory.guests).filter(({ name, mode, drill }) => {
    if (mode !== 'protect' || drill == null || !isWithinWindow(minute, drill.between)) return false;
    if (!isHealthyAndIdle(input, name)) return false;
    const last = drilled[name]?.last.at ?? 0;
    // A test without a result is tried again a day later.
    return now - last >= drill.everyMs && now - (untested[name]?.at ?? 0) >= DAY_MS;
  });
  return begun || due.length === 0 || whyBackgroundWorkWaits(input) !== null
    ? null
    : (leastRecentlyTestedFirst(due, drilled)[0] ?? null);
}

/** If `from` is after `to`, the window spans midnight. */
function isWithinWindow(minute: number, between: NonNullable<ProtectedGuest['drill']>['between']): boolean {
  if (between === null) return true;
  const { from, to } = between;
  return from <= to ? minute >= from && minute < to : minute >= from || minute < to;
}
