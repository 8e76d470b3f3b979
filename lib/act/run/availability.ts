/** Adds what a run has seen of each container to the summary of its day. The summary is for people, so a run goes on without it. */
import type { Observation, ProbeResult } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { messageOf, StateError } from '../../util/errors.ts';
import { updateDay, type GuestDay, type Day } from '../../state/availability.ts';
import { withRun } from '../../state/hours.ts';
import { bucketOf } from '../../state/latency.ts';
import type { ActContext } from '../operation/context.ts';

/** If two runs are more than this many intervals apart, and longer than the time below, nobody knows what happened in between. */
const GAP_INTERVALS = 3;
const GAP_MS = 180_000;

/** Adds the findings about each container to its day. If that can't be written, people are told. */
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
  /** When all services last answered since the last run, epoch ms; null: nobody has asked them. */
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
  /** How long the container has been out, including runs that could not say why. */
  readonly outMs: number;
  /** The latency of the slowest probe, when the container is healthy. */
  readonly latencyMs: number | null;
}

/**
 * Whether the time counts for the availability. It doesn't while a container is stopped by hand, down in maintenance, or out of
 * sight.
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
