/** Handles `needs:` of the inventory: if a container lacks something that it needs, its own failure says nothing. Pure. */
import type { Container, Inventory } from '../model/inventory.ts';
import type { Gate } from '../model/decision.ts';
import type { ContainerState } from '../model/state.ts';
import { apiAnswers } from '../model/alive.ts';
import { detailOf } from '../model/lookup.ts';
import { fail, notYet } from './gate.ts';
import { hasJustStarted } from './health/grace.ts';
import { startLeftMs } from './health/starts.ts';
import { knownOffline } from './health/verdict.ts';
import { startInPlace } from './in-place.ts';
import type { Assessment, DecideInput, Case } from './case.ts';

/** The containers that it needs, if they are protected or observed. */
export function neededBy(
  { needs = [] }: Pick<Container, 'needs'>,
  containers: Inventory['containers'],
): Container[] {
  return needs.flatMap((name) => {
    const other = containers[name];
    return other === undefined || other.mode === 'off' ? [] : [other];
  });
}

/** Whether `one` can't start before `other` has, directly or by way of others. */
export function startsAfter(containers: Inventory['containers'], one: string, other: string): boolean {
  const found = new Set([one]);
  for (const name of found) for (const need of containers[name]?.needs ?? []) found.add(need);
  return one !== other && found.has(other);
}

/** Whether something that the container needs is down while its own node answers. Then it fails for that reason. */
export function lacksNeed(
  { container, incarnations: { current } }: Assessment,
  all: readonly Assessment[],
  { inventory, observation }: Pick<DecideInput, 'inventory' | 'observation'>,
): boolean {
  if (current === null || !apiAnswers(observation.clusters[current.cluster], current.node)) return false;
  return neededBy(container, inventory.containers).some(({ name }) =>
    all.some((one) => one.container.name === name && one.verdict.kind !== 'healthy'),
  );
}

/**
 * The gate for a service on a living node that lacks something it needs: nothing is done about it. A start waits by
 * itself (act/copy/needs.ts).
 */
export function needsGate(one: Case): Gate | null {
  const { container, observation, state, neighbours } = one;
  const { current } = one.incarnations;
  if (current === null || knownOffline(observation, current.cluster, current.node)) return null;
  if (startInPlace(one)?.kind === 'start') return null;
  const down = neededBy(container, neighbours).find(({ name }) => isOut(state.containers[name]));
  return down === undefined
    ? null
    : notYet(
        'needs',
        `it needs ${down.name}, which is not well: that comes first`,
        `see to ${down.name}, or run \`proxwarden failover ${container.name}\``,
      );
}

/** When a service fails this soon after another one went down, it probably needs that one. */
const SOON_MS = 5 * 60_000;
/** When that one is back, the service gets this long to find it. */
const FINDS_MS = 2 * 60_000;
/** After this long people have to look at it. */
const LONG_MS = 3_600_000;

/**
 * The gate for a running service that began to fail when another container went down (stopped, saved, moved, or with
 * its node). The service may need that container, though nobody has written `needs:`. It is restarted once, and moved
 * only when the other container is back.
 */
export function awayGate(one: Case): Gate | null {
  const { container, record, observation, inventory, state, now } = one;
  const { current } = one.incarnations;
  const since = failingSince(record);
  if (container.needs !== undefined || current === null || since === null) return null;
  if (detailOf(observation.clusters[current.cluster], current)?.status !== 'running') return null;
  if (startInPlace(one) !== null) return null;
  for (const entry of Object.values(inventory.containers)) {
    const { name, mode, intervalMs } = entry;
    const other = state.containers[name];
    if (name === container.name || mode === 'off' || other === undefined) continue;
    const away = awaySince(entry, other, one);
    const isCause = away !== null && away <= since + intervalMs && away >= since - SOON_MS;
    if (!isCause && !isJustBack(other, record.firstFailureAt ?? now, now)) continue;
    const gate = now - since < LONG_MS ? notYet : fail;
    return gate(
      'needs',
      `it began to fail when ${name} was down, and may need it: moving it would not help`,
      `see to ${name}, or move it all the same: \`proxwarden failover ${container.name}\`; \`needs: []\` in the inventory says that it needs nobody`,
    );
  }
  return null;
}

/**
 * Since when another container has been down because somebody stops, saves or moves it, or because its node is dead;
 * null: it is up, or went down by itself.
 */
function awaySince(
  container: Container,
  record: ContainerState,
  { observation, busy, now }: Pick<Case, 'observation' | 'busy' | 'now'>,
): number | null {
  const { verdict, stoppedSince, current } = record;
  const since = failingSince(record);
  if (verdict?.kind === 'stopped-by-hand') return stoppedSince ?? since;
  if (verdict?.kind !== 'unhealthy' || current === null || since === null) return null;
  // If nobody brings a container back, it holds others up only for a while.
  if (knownOffline(observation, current.cluster, current.node)) return now - since < LONG_MS ? since : null;
  const isSaved = observation.clusters[current.cluster]?.backupLocks?.some(
    ({ node, vmid, cut }) => node === current.node && vmid === current.vmid && !cut,
  );
  const isStarting = hasJustStarted(observation, current) || startLeftMs(container, record, now) > 0;
  return isSaved === true || busy.has(container.name) || isStarting ? since : null;
}

/** Since when the container has been failing, also over gaps between runs. */
function failingSince({ downSince, firstFailureAt }: ContainerState): number | null {
  return downSince ?? firstFailureAt;
}

/** Whether the other container came back a moment ago, after this one had begun to fail at `since`. */
function isJustBack({ verdict, streak }: ContainerState, since: number, now: number): boolean {
  if (verdict?.kind !== 'healthy' || streak?.kind !== 'healthy') return false;
  return streak.since > since && now - streak.since < FINDS_MS;
}

/** Whether the container does not answer, for any reason, or only started to answer a moment ago. */
function isOut(record: ContainerState | undefined): boolean {
  const verdict = record?.verdict ?? null;
  return verdict !== null && (verdict.kind !== 'healthy' || record?.down === true);
}
