/** Polls are most of a story's CPU time. This decides how often the service polls in the home of real size. Pure. */

import { MINUTE_MS } from '../../../../lib/util/units.ts';
import { ONE_POLL, SERVICE, TWO_POLLS } from '../default-setup/home.ts';
import { ABSENT, between, has, type Trace, type Truth } from './trace.ts';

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

export interface Pace {
  /** The command that the timer starts in this minute; null: none. */
  readonly service: string | null;
  /** Default: all hosts. */
  readonly soleHost?: string | undefined;
}

export function paceAt(trace: Trace, { at, quietMs, hasWatchdogs, isWorking }: Moment): Pace {
  // Polls overlap only at the real rate, and a late one does harm when something has just changed.
  if (quietMs < MINUTE_MS) return { service: SERVICE };
  const lately = (ms: number): Truth[] => between(trace, at - ms, at);
  const now = trace.truths.at(-1) ?? { at, troubles: [] };
  const minute = Math.floor(at / MINUTE_MS);
  const fit = trace.nodes.filter((node) => !has(now, `${ABSENT} silent timer disk record`, node));
  // Two hosts can take turns. Of three, one would be reported as stopped.
  const soleHost = fit.length === 2 && isWorking ? fit[minute % 2] : undefined;
  const awaitsProof = trace.nodes.some(
    (node) => has(now, ABSENT, node) && lately(PROOF_MS).some((truth) => !has(truth, ABSENT, node)),
  );
  if (hasWatchdogs && awaitsProof) return { service: SERVICE };
  // Without an interval, the watchdogs would be reported as useless.
  const service = hasWatchdogs ? TWO_POLLS : ONE_POLL;
  if (has(now, ABSENT)) return { service, soleHost };
  const isCalm = isWorking && quietMs >= 2 * MINUTE_MS;
  return { service: !isCalm || minute % (has(now, 'down') ? 4 : 8) === 0 ? service : null };
}
