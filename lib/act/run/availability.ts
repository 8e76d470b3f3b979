/**
 * Adds each guest's health in this run to the daily summary. The summary is informational, so a run does not depend on
 * it.
 */
import type { Observation, ProbeResult } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { messageOf, StateError } from '../../util/errors.ts';
import { updateDay, type GuestDay, type Day } from '../../state/availability.ts';
import { withRun } from '../../state/hours.ts';
import { bucketOf } from '../../state/latency.ts';
import type { ActContext } from '../operation/context.ts';

/** If runs are more than this many intervals and more than GAP_MS apart, the health between them is unknown. */
const GAP_INTERVALS = 3;
const GAP_MS = 180_000;

/** Adds each guest's sample to the day's summary. A failed write is reported as a warning. */
export function recordAvailability(
  {
    inventory,
    state,
    reporter,
  }: {
    readonly inventory: Pick<ActContext['inventory'], 'guests'>;
    readonly state: Pick<ActContext['state'], 'local' | 'read'>;
    readonly reporter: Pick<ActContext['reporter'], 'report'>;
  },
  { at, probes }: Observation,
  decisions: readonly Decision[],
  /** When all services last passed their checks since the previous run, in epoch ms; null if they were not checked. */
  answeredAt: number | null = null,
): void {
  const { containers } = state.read();
  const seen = decisions.flatMap((decision) => {
    const guest = inventory.guests[decision.container];
    if (guest === undefined || !countsForAvailability(decision)) return [];
    const outSince = containers[guest.name]?.firstFailureAt ?? at;
    return [{ guest, outMs: at - outSince, ...healthOf(decision, probes[guest.name]) }];
  });
  if (seen.length === 0) return;
  try {
    updateDay(state.local, at, (day) => {
      for (const sample of seen) addSample(day, sample, at, answeredAt);
    });
  } catch (error) {
    if (!(error instanceof StateError)) throw error;
    reporter.report({ kind: 'note', level: 'warn', container: null, text: messageOf(error) });
  }
}

interface HealthSample {
  readonly guest: ProtectedGuest;
  readonly healthy: boolean;
  /** How long the guest has been down, including inconclusive runs. */
  readonly outMs: number;
  /** The latency of the slowest check, if the guest is healthy. */
  readonly latencyMs: number | null;
}

/**
 * Whether the time counts toward availability: not while a guest is stopped manually, in maintenance or unobservable.
 */
function countsForAvailability({ verdict: { kind }, gates }: Decision): boolean {
  return (
    (kind === 'healthy' || kind === 'unhealthy') &&
    !gates.some(({ gate, ok }) => gate === 'maintenance' && !ok)
  );
}

function healthOf(
  { verdict }: Decision,
  probes: readonly ProbeResult[] = [],
): Omit<HealthSample, 'guest' | 'outMs'> {
  const healthy = verdict.kind === 'healthy';
  const times = probes.map((probe) => probe.latencyMs).filter((ms) => ms !== null);
  return { healthy, latencyMs: healthy && times.length > 0 ? Math.max(...times) : null };
}

function addSample(
  day: Day,
  { guest, healthy, outMs, latencyMs }: HealthSample,
  at: number,
  answeredAt: number | null,
): void {
  const record: GuestDay = (Object.hasOwn(day.containers, guest.name)
    ? day.containers[guest.name]
    : undefined) ?? { runs: 0, healthy: 0, seenMs: 0, downMs: 0, lastAt: at, latency: {}, maxMs: null };
  // Negative: another run wrote first, or the clock was set back.
  const gapMs = at - record.lastAt;
  const known = gapMs <= Math.max(GAP_INTERVALS * guest.intervalMs, GAP_MS);
  const spanMs = Math.max(known ? gapMs : healthy ? 0 : Math.min(gapMs, outMs), 0);
  record.runs += 1;
  record.seenMs += spanMs;
  if (healthy) record.healthy += 1;
  else record.downMs += Math.min(spanMs, Math.max(at - (answeredAt ?? 0), 0));
  record.lastAt = Math.max(record.lastAt, at);
  if (latencyMs !== null) {
    const bucket = bucketOf(latencyMs);
    record.latency[bucket] = (record.latency[bucket] ?? 0) + 1;
    record.maxMs = Math.max(record.maxMs ?? 0, latencyMs);
  }
  record.hours = withRun(record.hours ?? '', at, healthy, latencyMs);
  day.containers[guest.name] = record;
}
