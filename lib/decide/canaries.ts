/**
 * Decides whether the runner's own network is in doubt: fewer than half of the canaries answer. If something in the
 * local network answers, a silent internet address only shows that the internet line is down, which is no trouble
 * between the runner and the nodes. Pure.
 */
import { isIP } from 'node:net';
import { isLoopback, isPublic } from '../util/address.ts';
import type { ProtectedGuest, Inventory } from '../model/inventory/inventory.ts';
import type { ProbeSpec } from '../model/inventory/probe.ts';
import { guestsAt } from '../model/cluster/guest-lookup.ts';
import type { ClusterView, GuestDetail, Observation, ProbeResult } from '../model/cluster/observation.ts';
import { probeHost } from '../model/inventory/probe.ts';

import type { NetworkContext } from '../model/state/network-position.ts';
import type { GuestState } from '../model/state/state.ts';

/** A part of a whole: canaries that answer, containers that fail. */
export interface Ratio {
  readonly count: number;
  readonly total: number;
}

type CanaryState = NetworkContext & {
  readonly containers: Readonly<Record<string, Pick<GuestState, 'identity'>>>;
};

export interface CanaryOptions {
  /** The known addresses of containers and names, and the clusters that vouch for the network. Absent: nothing is known. */
  readonly state?: CanaryState;
  /** The question is about something that is reached through the internet, so canaries there count as much as others. */
  readonly fromOutside?: boolean;
}

/** How long a look at the surroundings counts. It is repeated once a day, while all nodes are there. */
const VALID_MS = 7 * 86_400_000;

type ClusterInventory = Pick<Inventory, 'clusters'>;

/** Returns addresses for the state to remember, for a virtual machine whose config names none: those that its checks ask. */
export function checkedAddresses(
  { checks }: Pick<ProtectedGuest, 'checks'>,
  { type, ips }: Pick<GuestDetail, 'type' | 'ips'>,
): { readonly asked?: string[] } {
  const hosts = checks.map((spec) => probeHost(spec)).filter((host) => isIP(host) !== 0 && !isLoopback(host));
  return type === 'qemu' && ips.length === 0 && hosts.length > 0 ? { asked: [...new Set(hosts)] } : {};
}

/**
 * The share of canaries that answer, if that is too few: of all clusters that are seen, or of this one alone. Null:
 * enough answer.
 */
export function canaryShortfall(
  inventory: ClusterInventory,
  observation: Observation,
  cluster: string,
  unshared: CanaryOptions = {},
): Ratio | null {
  const shares = [visibleClusterFilter(observation, cluster), (name: string) => name === cluster].map(
    (counts) => respondingRatio(canariesOf(inventory, observation, { cluster, counts, asked: unshared })),
  );
  return shares.find(({ count, total }) => total > 0 && count * 2 < total) ?? null;
}

/** The canaries that count, of all the clusters that are seen. */
export function canaryRatio(
  inventory: ClusterInventory,
  observation: Observation,
  cluster: string,
  unshared: CanaryOptions = {},
): Ratio {
  const counts = visibleClusterFilter(observation, cluster);
  return respondingRatio(canariesOf(inventory, observation, { cluster, counts, asked: unshared }));
}

/** Whether a check that fell silent goes through the internet. Then perhaps only the internet line is down. */
export function isCheckedViaInternet(
  { checks }: Pick<ProtectedGuest, 'checks'>,
  probes: readonly ProbeResult[],
): boolean {
  const specs = new Map(checks.map((spec) => [spec.label, spec]));
  return probes.some((probe) => !probe.answered && isPublic(addressOf(probe, specs)));
}

/** Selects the clusters that can be seen, and this one. */
export function visibleClusterFilter(observation: Observation, cluster: string): (name: string) => boolean {
  return (name) => name === cluster || observation.clusters[name]?.via != null;
}

function respondingRatio(canaries: readonly ProbeResult[]): Ratio {
  return { count: canaries.filter((c) => c.ok).length, total: canaries.length };
}

/** The canaries of the clusters that count. A cluster without canaries of its own uses everybody's. */
function canariesOf(
  inventory: ClusterInventory,
  observation: Observation,
  {
    cluster,
    counts,
    asked,
  }: {
    readonly cluster: string;
    readonly counts: (cluster: string) => boolean;
    readonly asked: CanaryOptions;
  },
): readonly ProbeResult[] {
  const clusters = Object.values(inventory.clusters);
  const specs = new Map(clusters.flatMap(({ canaries }) => canaries.map((spec) => [spec.label, spec])));
  const { state, fromOutside = false } = asked;
  const isOutside = (canary: ProbeResult): boolean => isOnInternet(canary, specs, state);
  const isLocal = (canary: ProbeResult): boolean =>
    !isOutside(canary) && !isLoopback(addressOf(canary, specs));
  const isLocalNetworkUp =
    !fromOutside &&
    (observation.canaries.some((canary) => canary.ok && isLocal(canary)) ||
      provesLocalNetwork(observation, cluster, state?.outside));
  const anyFailing = observation.canaries.some(({ ok }) => !ok);
  const guests = anyFailing
    ? addressesOfGuests(observation, state?.containers ?? {})
    : new Map<string, boolean>();
  const isRelevant = (canary: ProbeResult): boolean => {
    if (canary.ok) return true;
    const isDown = guests.get(addressOf(canary, specs));
    // A guest that refuses a connection is down, but its refusal has come through the runner's network.
    return !(
      (isLocalNetworkUp && isOutside(canary)) ||
      (isDown !== undefined && (isDown || canary.answered))
    );
  };
  const valid = observation.canaries.filter(isRelevant);
  if ((inventory.clusters[cluster]?.canaries ?? []).length === 0) return valid;
  return valid.filter(({ probe }) => {
    const owners = clusters.filter(({ canaries }) => canaries.some(({ label }) => label === probe));
    return owners.length === 0 || owners.some(({ name }) => counts(name));
  });
}

/** Whether the canary is on the internet. If its name can't be looked up now, the last look-up counts. */
function isOnInternet(
  canary: ProbeResult,
  specs: ReadonlyMap<string, ProbeSpec>,
  state: NetworkContext | undefined,
): boolean {
  return (
    isPublic(addressOf(canary, specs)) ||
    (canary.address === undefined && state?.namesOutside?.includes(canary.probe) === true)
  );
}

/** Canaries whose names led to the internet, after this look; `before`: those of earlier looks. */
export function internetCanaryNames(
  { canaries }: Pick<Observation, 'canaries'>,
  before: readonly string[] = [],
): string[] {
  return canaries.flatMap(({ probe, address }) =>
    (address === undefined ? before.includes(probe) : isPublic(address)) ? [probe] : [],
  );
}

/** Whether all canaries are on the internet, so that only the cluster itself could vouch for the local network. */
export function hasOnlyInternetCanaries(
  { clusters }: ClusterInventory,
  { canaries }: Pick<Observation, 'canaries'>,
  cluster: string,
  state: CanaryState,
): boolean {
  const specs = new Map((clusters[cluster]?.canaries ?? []).map((spec) => [spec.label, spec]));
  // A virtual machine may be the way to the internet, and then all canaries beyond it fall silent with it.
  const machines = unsharedCheckAddresses(state.containers);
  const own = canaries.filter((canary) => specs.has(canary.probe) && !machines.has(addressOf(canary, specs)));
  return own.length > 0 && own.every((canary) => isOnInternet(canary, specs, state));
}

/**
 * Whether a cluster vouches for the local network: it has quorum and is seen from outside of it, so its answers have
 * come through that network.
 */
function provesLocalNetwork(
  observation: Observation,
  cluster: string,
  known: NetworkContext['outside'],
): boolean {
  const view = observation.clusters[cluster];
  const position = known?.[cluster];
  return (
    position?.vouches === true &&
    Math.abs(observation.at - position.at) < VALID_MS &&
    view?.via != null &&
    view.quorate &&
    !view.standalone
  );
}

function addressOf({ probe, address }: ProbeResult, specs: ReadonlyMap<string, ProbeSpec>): string {
  const spec = specs.get(probe);
  return address ?? (spec === undefined ? '' : probeHost(spec));
}

/** Addresses of the inventory's containers, and whether their cluster says that they don't run. */
function addressesOfGuests(
  { clusters }: Observation,
  records: CanaryState['containers'],
): ReadonlyMap<string, boolean> {
  const found = new Map<string, boolean>();
  const unshared = unsharedCheckAddresses(records);
  for (const { identity } of Object.values(records)) {
    const view = identity === null ? undefined : clusters[identity.cluster];
    const ips = [...(identity?.ips ?? []), ...(identity?.asked ?? []).filter((ip) => unshared.has(ip))];
    if (identity === null || view === undefined || ips.length === 0) continue;
    const isDown = isKnownDown(view, identity.vmid);
    for (const ip of ips) found.set(ip, isDown);
  }
  return found;
}

/** Addresses at which the checks of only one virtual machine ask. If several ask at the same address, it belongs to a proxy. */
function unsharedCheckAddresses(records: CanaryState['containers']): ReadonlySet<string> {
  const all = Object.values(records).flatMap(({ identity }) => identity?.asked ?? []);
  return new Set(all.filter((ip) => all.indexOf(ip) === all.lastIndexOf(ip)));
}

/** Whether a guest is down, by the word of a cluster with quorum, or of the last of two nodes. */
function isKnownDown(view: ClusterView, vmid: number): boolean {
  // The last of two nodes has booted alone, and without quorum nothing starts there.
  if (view.bootedAlone !== undefined) return true;
  if (!(view.quorate || view.leftAlone !== undefined) || view.standalone) return false;
  const guests = guestsAt(view, vmid);
  const isOff = (name: string): boolean => view.nodes.some((node) => node.name === name && !node.online);
  return guests.length > 0 && guests.every(({ node, status }) => status === 'stopped' || isOff(node));
}
