/** Polls are most of a story's CPU time. This decides how often the service polls in the home of real size. Pure. */

import { MINUTE_MS } from '../../../../lib/util/units.ts';
import { ONE_POLL, SERVICE, TWO_POLLS } from '../default-setup/home.ts';
import { ABSENT, between, has, isSteady, type Trace } from './trace.ts';

/** A watchdog's proof needs three minutes of polls without a gap. */
const PROOF_MS = 5 * MINUTE_MS;

interface Moment {
  readonly at: number;
  /** The time since the last step of a fault or of the owner. */
  readonly quietMs: number;
  readonly hasWatchdogs: boolean;
  /** A command other than the service is running. */
  readonly isWorking: boolean;
}

/** The service's command in this minute; null: it does not run. */
export function serviceAt(trace: Trace, { at, quietMs, hasWatchdogs, isWorking }: Moment): string | null {
  const lately = (ms: number) => between(trace, at - ms, at);
  const now = trace.truths.at(-1) ?? { at, troubles: [] };
  const awaitsProof = trace.nodes.some(
    (node) => has(now, ABSENT, node) && lately(PROOF_MS).some((truth) => !has(truth, ABSENT, node)),
  );
  // Polls overlap only at the real rate, and a late one does harm when something has just changed.
  if (quietMs < MINUTE_MS || (hasWatchdogs && awaitsProof)) return SERVICE;
  const isCalm = isWorking && !has(now, ABSENT) && quietMs >= 3 * MINUTE_MS && isSteady(lately(MINUTE_MS));
  const everyMinutes = !isCalm ? 1 : has(now, 'down') ? 2 : 5;
  if (Math.floor(at / MINUTE_MS) % everyMinutes !== 0) return null;
  // Without an interval, the watchdogs would be reported as useless.
  return hasWatchdogs ? TWO_POLLS : ONE_POLL;
}
