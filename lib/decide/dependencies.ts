/** Handles `needs:` of the inventory: if a container lacks something that it needs, its own failure says nothing. Pure. */
import type { ProtectedGuest, Inventory } from '../model/inventory/inventory.ts';
import type { Gate } from '../model/decision.ts';
import type { GuestState } from '../model/state/state.ts';
import { apiResponds } from '../model/cluster/node-online.ts';
import { detailOf } from '../model/cluster/guest-lookup.ts';
import { fail, waitGate } from './gate.ts';
import { hasJustStarted } from './health/grace.ts';
import { startGraceLeftMs } from './health/start-times.ts';
import { knownOffline } from './health/verdict.ts';
import { decideInPlace } from './in-place.ts';
import type { Assessment, DecideInput, GuestCase } from './decision-input.ts';

/** The containers that it needs, if they are protected or observed. */
export function dependenciesOf(
  { needs = [] }: Pick<ProtectedGuest, 'needs'>,
  guests: Inventory['guests'],
): ProtectedGuest[] {
  return needs.flatMap((name) => {
    const other = guests[name];
    return other === undefined || other.mode === 'off' ? [] : [other];
  });
}

/** Whether `one` can't start before `other` has, directly or by way of others. */
export function dependsOn(guests: Inventory['guests'], dependent: string, other: string): boolean {
  const found = new Set([dependent]);
  for (const name of found) for (const need of guests[name]?.needs ?? []) found.add(need);
  return dependent !== other && found.has(other);
}

/** Whether something that the container needs is down while its own node answers. Then it fails for that reason. */
export function hasFailedDependency(
  { guest, copies: { current } }: Assessment,
  all: readonly Assessment[],
  { inventory, observation }: Pick<DecideInput, 'inventory' | 'observation'>,
): boolean {
  if (current === null || !apiResponds(observation.clusters[current.cluster], current.node)) return false;
  return dependenciesOf(guest, inventory.guests).some(({ name }) =>
    all.some((assessment) => assessment.guest.name === name && assessment.verdict.kind !== 'healthy'),
  );
}

/**
 * The gate for a service on a living node that lacks something it needs: nothing is done about it. A start waits by
 * itself (act/copy/dependencies.ts).
 */
export function dependencyGate(guestCase: GuestCase): Gate | null {
  const { guest, observation, state, neighbours } = guestCase;
  const { current } = guestCase.copies;
  if (current === null || knownOffline(observation, current.cluster, current.node)) return null;
  if (decideInPlace(guestCase)?.kind === 'start') return null;
  const down = dependenciesOf(guest, neighbours).find(({ name }) => isUnavailable(state.containers[name]));
  return down === undefined
    ? null
    : waitGate(
        'needs',
        `it needs ${down.name}, which is not well: that comes first`,
        `see to ${down.name}, or run \`proxwarden failover ${guest.name}\``,
      );
}

/** When a service fails this soon after another one went down, it probably needs that one. */
const CORRELATION_WINDOW_MS = 5 * 60_000;
/** When that one is back, the service gets this long to find it. */
const RECONNECT_MS = 2 * 60_000;
/** After this long people have to look at it. */
const MAX_WAIT_MS = 3_600_000;

/**
 * The gate for a running service that began to fail when another container went down (stopped, saved, moved, or with
 * its node). The service may need that container, though nobody has written `needs:`. It is restarted once, and moved
 * only when the other container is back.
 */
export function impliedDependencyGate(guestCase: GuestCase): Gate | null {
  const { guest, record, observation, inventory, state, now } = guestCase;
  const { current } = guestCase.copies;
  const since = failingSince(record);
  if (guest.needs !== undefined || current === null || since === null) return null;
  if (detailOf(observation.clusters[current.cluster], current)?.status !== 'running') return null;
  if (decideInPlace(guestCase) !== null) return null;
  for (const entry of Object.values(inventory.guests)) {
    const { name, mode, intervalMs } = entry;
    const other = state.containers[name];
    if (name === guest.name || mode === 'off' || other === undefined) continue;
    const unavailableAt = unavailableSince(entry, other, guestCase);
    const isCause =
      unavailableAt !== null &&
      unavailableAt <= since + intervalMs &&
      unavailableAt >= since - CORRELATION_WINDOW_MS;
    if (!isCause && !hasJustRecovered(other, record.firstFailureAt ?? now, now)) continue;
    const gate = now - since < MAX_WAIT_MS ? waitGate : fail;
    return gate(
      'needs',
      `it began to fail when ${name} was down, and may need it: moving it would not help`,
      `see to ${name}, or move it all the same: \`proxwarden failover ${guest.name}\`; \`needs: []\` in the inventory says that it needs nobody`,
    );
  }
  return null;
}

/**
 * Since when another container has been down because somebody stops, saves or moves it, or because its node is dead;
 * null: it is up, or went down by itself.
 */
function unavailableSince(
  guest: ProtectedGuest,
  record: GuestState,
  { observation, busy, now }: Pick<GuestCase, 'observation' | 'busy' | 'now'>,
): number | null {
  const { verdict, stoppedSince, current } = record;
  const since = failingSince(record);
  if (verdict?.kind === 'stopped-by-hand') return stoppedSince ?? since;
  if (verdict?.kind !== 'unhealthy' || current === null || since === null) return null;
  // If nobody brings a container back, it holds others up only for a while.
  if (knownOffline(observation, current.cluster, current.node))
    return now - since < MAX_WAIT_MS ? since : null;
  const isSaved = observation.clusters[current.cluster]?.backupLocks?.some(
    ({ node, vmid, cut }) => node === current.node && vmid === current.vmid && !cut,
  );
  const isStarting = hasJustStarted(observation, current) || startGraceLeftMs(guest, record, now) > 0;
  return isSaved === true || busy.has(guest.name) || isStarting ? since : null;
}

/** Since when the container has been failing, also over gaps between runs. */
function failingSince({ downSince, firstFailureAt }: GuestState): number | null {
  return downSince ?? firstFailureAt;
}

/** Whether the other container came back a moment ago, after this one had begun to fail at `since`. */
function hasJustRecovered({ verdict, streak }: GuestState, since: number, now: number): boolean {
  if (verdict?.kind !== 'healthy' || streak?.kind !== 'healthy') return false;
  return streak.since > since && now - streak.since < RECONNECT_MS;
}

/** Whether the container does not answer, for any reason, or only started to answer a moment ago. */
function isUnavailable(record: GuestState | undefined): boolean {
  const verdict = record?.verdict ?? null;
  return verdict !== null && (verdict.kind !== 'healthy' || record?.down === true);
}
