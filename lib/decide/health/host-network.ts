/** Assesses whether failing checks point to the ProxWarden host's own network. Pure. */

import { detailOf, detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { ownMember } from '../../model/inventory/mutual.ts';
import type { NetworkContext } from '../../model/state/network-position.ts';
import type { GuestState } from '../../model/state/state.ts';
import { canaryRatio, canaryShortfall, visibleClusterFilter, type Ratio } from '../canaries.ts';
import { respondingGuestOn } from '../nodes/signs-of-life.ts';
import { isOnlyUnresponsiveNode, isUnreachableStandalone } from '../nodes/unreachable-cluster.ts';
import { independentlyFailing } from './independent-failures.ts';
import { unprovenFailure, type CheckRecord } from './unproven-checks.ts';
import { isStopped, knownOffline, probesPass, type HostNetworkHealth } from './verdict.ts';

type HealthState = NetworkContext & { readonly containers: PollContext['records'] };

/**
 * Assesses the host's network for one cluster. `current`: each guest's current copy; `state`: the last results of
 * guests that this run does not check.
 *
 * An entirely unreachable cluster is a separate problem that must not block the others, so its canaries and guests are
 * excluded. But a healthy cluster must not mask a total failure in this one, so canaries and guests are counted twice,
 * across all reachable clusters and in this one alone, and either count can raise the doubt.
 */
export function hostNetworkHealth(
  inventory: Inventory,
  observation: Observation,
  current: ReadonlyMap<string, Copy | null>,
  cluster: string,
  state: HealthState = { containers: {} },
): HostNetworkHealth {
  const seen = visibleClusterFilter(observation, cluster);
  const run: PollContext = { observation, current, records: state.containers };
  const independent = independentFailures(inventory, run);
  const failing = [seen, (name: string) => name === cluster].map((counts) =>
    failingOnOnlineNodes(inventory, { ...run, byThemselves: independent }, counts),
  );
  const mass = failing.find(({ count, total }) => count >= 2 && count * 2 > total);
  const none = { count: 0, total: 0 };
  return {
    lost: canaryShortfall(inventory, observation, cluster, { state }),
    lostOutside: canaryShortfall(inventory, observation, cluster, { state, fromOutside: true }),
    hasCanaries: canaryRatio(inventory, observation, cluster, { state }).total > 0,
    massFailure: mass !== undefined,
    byThemselves: independent,
    onLiveNodes: mass ?? failing[0] ?? none,
    answers: signOfLife({ inventory, observation, state }, cluster),
    ...(ownMember(inventory)?.cluster === cluster ? { isOwnNode: true } : {}),
  };
}

function signOfLife(input: Parameters<typeof respondingGuestOn>[0], cluster: string): string | null {
  const view = input.observation.clusters[cluster];
  if (view === undefined || !isUnreachableStandalone(view)) return null;
  for (const { name, ip, pingAnswers } of view.nodes) {
    if (pingAnswers === true) return `${ip ?? 'its address'} responds to ping`;
    const guest = respondingGuestOn(input, view, name);
    if (guest !== null && guest.source !== 'foreign')
      return `${guest.container} on that node responds (${guest.probe})`;
  }
  return null;
}

interface PollContext {
  readonly observation: Observation;
  readonly current: ReadonlyMap<string, Copy | null>;
  readonly records: Readonly<
    Record<string, Pick<GuestState, 'firstFailureAt' | 'identity' | 'streak'> & CheckRecord>
  >;
}

function independentFailures(
  { guests }: Pick<Inventory, 'guests'>,
  { observation, current, records }: PollContext,
) {
  return independentlyFailing(
    Object.values(guests).flatMap((guest) => {
      const probes = observation.probes[guest.name];
      if (probes === undefined || probesPass(guest, probes)) return [];
      const at = current.get(guest.name) ?? null;
      const detail = at === null ? undefined : detailOf(observation.clusters[at.cluster], at);
      return [{ guest, probes, ips: detail?.ips ?? records[guest.name]?.identity?.ips ?? [] }];
    }),
  );
}

function failingOnOnlineNodes(
  inventory: Inventory,
  { observation, current, records, byThemselves }: PollContext & Pick<HostNetworkHealth, 'byThemselves'>,
  counts: (cluster: string) => boolean,
): Ratio {
  let total = 0;
  let count = 0;
  for (const guest of Object.values(inventory.guests)) {
    if (guest.mode === 'off') continue;
    const at = current.get(guest.name) ?? null;
    if (!counts(at?.cluster ?? guest.cluster)) continue;
    if (at !== null && knownOffline(observation, at.cluster, at.node)) continue;
    if (at !== null && isOnlyUnresponsiveNode(observation.clusters[at.cluster], at.node)) continue;
    // A guest that the cluster reports as stopped is no evidence about the host's network.
    if (at !== null && isStopped(observation, at)) continue;
    // Neither is a VM whose storage is full.
    if (at !== null && detailOfCopy(observation, at)?.standstill === 'no-room') continue;
    const probes = observation.probes[guest.name];
    const record = records[guest.name];
    // Nor is a check that this host has run before, and that has never passed.
    if (record?.passed !== undefined && unprovenFailure(guest, record, probes ?? []) !== null) continue;
    if (probes === undefined && record?.streak?.unproven === true) continue;
    total += 1;
    // If this run checks only some guests, the state has the last results of the others.
    const failedAt = record?.firstFailureAt ?? null;
    // An earlier failure was that of an older copy.
    const isKnownToFail = failedAt !== null && failedAt >= (at?.since ?? 0);
    const fails = probes === undefined ? isKnownToFail : !probesPass(guest, probes);
    if (fails && !byThemselves.has(guest.name)) count += 1;
  }
  return { count, total };
}
