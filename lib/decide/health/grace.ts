/**
 * Decides how long ProxWarden waits for a failing container to come back by itself. `failureThreshold` was meant for
 * a run a minute: with runs every ten seconds, three failures are only the restart of a service, or a switch that
 * reboots. Pure; times are epoch milliseconds.
 */
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { detailOf, guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { GuestState } from '../../model/state/state.ts';
import type { Streak } from '../../model/state/streak.ts';
import { knownOffline } from './verdict.ts';

type GraceSettings = Pick<ProtectedGuest, 'intervalMs' | 'serviceGraceMs' | 'nodeGraceMs' | 'rebootGraceMs'>;

/** A cluster notices a node's death after some eight seconds, and the look at that moment takes ten. */
const DETECTION_LAG_MS = 20_000;

/** The streak that a counted run belongs to. A new one begins when the run before was of another kind. */
export function nextStreak(
  { streak, failures, successes }: GuestState,
  kind: Streak['kind'],
  now: number,
): Streak {
  const counted = kind === 'healthy' ? successes : failures;
  if (streak === undefined || counted === 0) return { kind, since: now };
  if (streak.kind === kind) return streak;
  // The service that failed last died together with its node.
  const since = kind === 'silent' ? Math.max(streak.since, now - DETECTION_LAG_MS) : now;
  return { kind, since, begunAt: streak.begunAt ?? streak.since };
}

/** How a copy that does not answer fails: silent node, stopped, or failing. */
export function failureKind(observation: Observation, current: Copy | null): Streak['kind'] {
  if (current === null) return 'failing';
  if (knownOffline(observation, current.cluster, current.node)) return 'silent';
  const detail = detailOf(observation.clusters[current.cluster], current);
  return detail?.status === 'stopped' ? 'stopped' : 'failing';
}

/**
 * Whether the copy was started a moment ago (by its backup, a person, or itself): its node says that it runs, while
 * the cluster's list, which is some seconds late, still calls it stopped. Its checks failed before that start, so
 * they say nothing about it.
 */
export function hasJustStarted(observation: Observation, current: Copy | null): boolean {
  const view = current === null ? undefined : observation.clusters[current.cluster];
  if (view === undefined || current === null || detailOf(view, current)?.status !== 'running') return false;
  return guestsAt(view, current.vmid).some((g) => g.node === current.node && g.status === 'stopped');
}

/**
 * For how much longer (ms) ProxWarden does nothing about a container that has failed often enough. The node may fall
 * silent and boot, and the service start. A container that has failed for longer than all of that comes and goes, and
 * does not come back.
 */
export function graceLeftMs(
  { intervalMs, serviceGraceMs, nodeGraceMs, rebootGraceMs }: GraceSettings,
  streak: Streak | undefined,
  now: number,
): number {
  const graceMs = streak?.kind === 'silent' ? nodeGraceMs : serviceGraceMs;
  if (graceMs === 0) return 0;
  const until = Math.min(
    (streak?.since ?? now) + graceMs,
    (streak?.begunAt ?? now) + nodeGraceMs + rebootGraceMs + serviceGraceMs,
  );
  // Runs are a little early or late.
  return Math.max(until - intervalMs / 2 - now, 0);
}

/** Whether the container has been well for long enough to count as recovered: half as long as it has to fail. */
export function isStable(
  { intervalMs, serviceGraceMs }: GraceSettings,
  { since }: Streak,
  now: number,
): boolean {
  return now - since >= (serviceGraceMs - intervalMs) / 2;
}
