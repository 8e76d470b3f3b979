/**
 * Tells a slow guest from a frozen one. Both let a poll's checks time out, so those checks are repeated with a long
 * timeout, beside the polls. While the guest passes that recheck, it counts as healthy. Pure.
 */

import { listedAt } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation, ProbeResult } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import type { Recheck } from '../../model/state/recheck.ts';
import type { GuestState } from '../../model/state/state.ts';
import { formatSpan, MINUTE_MS } from '../../util/units.ts';
import { countLifetimeMs } from './poll-rate.ts';

export const PATIENCE_MS = 30_000;
/** A node gives up on a guest agent after three seconds, so a long timeout would not help. */
const AGENT_ATTEMPTS = 10;
/** Less than a minute, so that each of cron's runs may start one. */
const RECHECK_EVERY_MS = 25_000;
/** A guest that is down already is rarely just slow, and a recheck keeps a single run waiting. */
const RECHECK_DOWN_EVERY_MS = 5 * MINUTE_MS;

export function withPatience(check: ProbeSpec): ProbeSpec {
  return check.kind === 'agent'
    ? { ...check, attempts: Math.max(check.attempts, AGENT_ATTEMPTS) }
    : { ...check, timeoutMs: Math.max(check.timeoutMs, PATIENCE_MS), attempts: 1 };
}

/** Whether the guest fails its checks, but would pass if those without a response had got one. */
export function mayBeSlow(
  { require }: Pick<ProtectedGuest, 'require'>,
  probes: readonly ProbeResult[],
): boolean {
  const failed = probes.filter(({ ok }) => !ok);
  const hasTimedOut = ({ unknown, latencyMs }: ProbeResult): boolean =>
    unknown !== true && latencyMs === null;
  return require === 'all'
    ? failed.length > 0 && failed.every(hasTimedOut)
    : failed.length === probes.length && failed.some(hasTimedOut);
}

/** Whether this poll has found a running guest whose checks should be repeated with patience. */
export function isRecheckDue(
  guest: ProtectedGuest,
  { current, verdict, down, recheck }: GuestState,
  observation: Observation,
  now: number,
): boolean {
  if (current === null || !mayBeSlow(guest, observation.probes[guest.name] ?? [])) return false;
  if (guest.checks.every(({ timeoutMs }) => timeoutMs >= PATIENCE_MS)) return false;
  const view = observation.clusters[current.cluster];
  if (!apiResponds(view, current.node) || listedAt(view, current)?.status !== 'running') return false;
  if (verdict?.kind !== 'healthy' && verdict?.kind !== 'unhealthy') return false;
  const everyMs = down && verdict.kind === 'unhealthy' ? RECHECK_DOWN_EVERY_MS : RECHECK_EVERY_MS;
  return recheck === undefined || Math.abs(now - recheck.at) >= everyMs;
}

/** The record after a recheck. `passed`: its results, if the guest has passed. `runs`: the times of the latest runs. */
export function recordAfterRecheck(
  guest: ProtectedGuest,
  record: GuestState,
  passed: readonly ProbeResult[] | null,
  { runs, now }: { readonly runs: readonly number[]; readonly now: number },
): GuestState {
  const before = record.recheck?.slow;
  const lasting = currentSlowness(record, now);
  if (passed === null)
    return {
      ...record,
      recheck: { at: now, ...(before && { slow: { ...before, until: Math.min(before.until, now) } }) },
    };
  const times = passed.flatMap(({ probe, ok, latencyMs }, index) =>
    ok && latencyMs !== null && latencyMs >= (guest.checks[index]?.timeoutMs ?? Infinity)
      ? [{ check: probe, ms: latencyMs }]
      : [],
  );
  const [slowest] = [...times, ...(lasting === undefined ? [] : [lasting])].toSorted((a, b) => b.ms - a.ms);
  if (slowest === undefined) return { ...record, recheck: { ...record.recheck, at: now } };
  const since = lasting?.since ?? record.firstFailureAt ?? now;
  const slow = {
    since,
    at: now,
    until: now + countLifetimeMs(guest, runs),
    check: slowest.check,
    ms: slowest.ms,
  };
  // The timeouts before this recheck were no outage.
  const outages = record.outages?.map((outage) =>
    outage.open === true ? { ...outage, known: true as const } : outage,
  );
  return { ...record, recheck: { at: now, slow }, ...(outages && { outages }) };
}

/** Undefined: the guest is not known to be slow now. A clock that was set back must not excuse it for longer. */
export function currentSlowness(
  record: Pick<GuestState, 'recheck'> | undefined,
  now: number,
): Recheck['slow'] {
  const slow = record?.recheck?.slow;
  return slow !== undefined && now > slow.at - MINUTE_MS && now < slow.until ? slow : undefined;
}

export function slownessText({ check, ms }: NonNullable<Recheck['slow']>): string {
  return `${check} takes up to ${formatSpan(ms)}, which exceeds its timeout`;
}
