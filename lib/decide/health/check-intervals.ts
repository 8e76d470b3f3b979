/** Decides which checks a scheduled poll skips because their `interval` has not passed, and which results count. Pure. */

import { listedAt } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation, ProbeResult } from '../../model/cluster/observation.ts';
import type { Inventory, ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { probesPass } from './verdict.ts';

const DEFAULT_INTERVAL_MS = 60_000;

/** The time between polls that intervals are compared with. If no guest sets an interval, each poll runs its checks. */
export function pollGapMs({ guests }: Pick<Inventory, 'guests'>, everyMs: number | undefined): number {
  const isSet = Object.values(guests).some(({ intervalMs }) => intervalMs !== DEFAULT_INTERVAL_MS);
  return (isSet ? everyMs : undefined) ?? DEFAULT_INTERVAL_MS;
}

export function intervalOf(guest: ProtectedGuest, check: ProbeSpec): number {
  return check.intervalMs ?? guest.intervalMs;
}

/** Whether a check's last result still stands in for a new one. */
export function isResultCurrent(
  { at, result }: { readonly at: number; readonly result: ProbeResult },
  { guest, check, record }: { guest: ProtectedGuest; check: ProbeSpec; record: GuestState | undefined },
  { now, gapMs }: { readonly now: number; readonly gapMs: number },
): boolean {
  if (record?.current == null || at < record.current.since || at > now) return false;
  const { verdict, streak, failures, countedAt } = record;
  if (verdict?.kind !== 'healthy' && verdict?.kind !== 'unhealthy') return false;
  // An action or a recovery may follow, and neither may rest on an old result.
  if (record.down || failures >= guest.failureThreshold) return false;
  // A manual check or another host may have counted the opposite since.
  if (streak !== undefined && at < streak.since && result.ok !== (streak.kind === 'healthy')) return false;
  const intervalMs = intervalOf(guest, check);
  // Polls are slightly early or late, so the nearest one runs the check.
  if (result.ok || failures === 0) return now - at < intervalMs - gapMs / 2;
  // A failure is confirmed as soon as it can count again (counts.ts).
  return now - Math.max(at, countedAt ?? at) < intervalMs / 2;
}

/** Drops the reused results that the rest of the poll casts doubt on, so that those checks run after all. */
export function withoutDoubtfulResults(
  guests: readonly ProtectedGuest[],
  probes: Observation['probes'],
  { containers }: Pick<State, 'containers'>,
  views: readonly ClusterView[],
): Record<string, (ProbeResult | undefined)[]> {
  // Only the other guests can show that a new failure is a fault of this host's network.
  const hasNewFailure = guests.some(
    (guest) =>
      containers[guest.name]?.verdict?.kind === 'healthy' && !probesPass(guest, probes[guest.name] ?? []),
  );
  return Object.fromEntries(
    guests.map(({ name, require }) => {
      const results = probes[name] ?? [];
      const fresh = results.filter(({ reused }) => reused !== true);
      const dependsOnReused = require === 'any' && fresh.length > 0 && fresh.every(({ ok }) => !ok);
      const isDoubtful = hasNewFailure || dependsOnReused || !isUndisturbed(containers[name], views);
      return [name, results.map((result) => (isDoubtful && result.reused === true ? undefined : result))];
    }),
  );
}

/** Whether the cluster reports the guest as running where it was. Otherwise its checks are evidence, and must be fresh. */
function isUndisturbed(record: GuestState | undefined, views: readonly ClusterView[]): boolean {
  const current = record?.current ?? null;
  const view = views.find(({ cluster }) => cluster === current?.cluster);
  if (current === null || view?.quorate !== true) return false;
  const isOnline = view.nodes.some(({ name, online }) => name === current.node && online);
  return isOnline && apiResponds(view, current.node) && listedAt(view, current)?.status === 'running';
}

/** Whether the guest's health rests on results that an earlier poll has counted. */
export function isAlreadyCounted(guest: ProtectedGuest, probes: readonly ProbeResult[]): boolean {
  const passes = probesPass(guest, probes);
  const deciding = probes.filter(({ ok }) => ok === passes);
  return deciding.length > 0 && deciding.every(({ reused }) => reused === true);
}
