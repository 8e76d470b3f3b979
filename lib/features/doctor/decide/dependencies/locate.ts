/** Finds the guest or node that provides a dependency, and the dependencies that fail with a node. Pure. */

import { isIP } from 'node:net';
import { haSid } from '../../../../model/cluster/guest-kind.ts';
import { isNodeOnline } from '../../../../model/cluster/node-online.ts';
import type { Inventory, Target } from '../../../../model/inventory/inventory.ts';
import { probeHost } from '../../../../model/inventory/probe.ts';
import type { HostRoute } from '../../../../model/runtime.ts';
import { lastPollOn } from '../../../../state/installed-nodes.ts';
import { isInNetwork, isLocalhost, isLoopback, isPublic } from '../../../../util/address.ts';
import { hostIn } from '../../../../util/url.ts';
import type { DoctorFacts, Machine } from '../facts.ts';
import { addressesOfNode } from './addresses.ts';
import { dependenciesOf, type Dependency } from './dependencies.ts';

/** A dependency that is unavailable while `machine` is down. */
export interface Loss extends Dependency {
  /** The machine's role for the dependency. */
  readonly role: 'provider' | 'name-server' | 'gateway';
  readonly machine: Machine;
}

type Identity = Pick<Machine, 'addresses' | 'macs'>;
type Cause = Pick<Loss, 'role' | 'machine'>;

/** Another host of a shared state counts as running if it has polled this recently. */
const RECENT_POLL_MS = 600_000;

/**
 * The only machine with one of these MAC addresses, else the only one with one of these addresses; null: none, or
 * several.
 */
export function locate<T extends Identity>(machines: readonly T[], { addresses, macs }: Identity): T | null {
  const wanted = addresses.filter((address) => !isLoopback(address));
  const byMac = machines.filter((machine) => machine.macs.some((mac) => macs.includes(mac)));
  const [first = null, ...others] =
    byMac.length > 0
      ? byMac
      : machines.filter((machine) => machine.addresses.some((ip) => wanted.includes(ip)));
  return others.length === 0 ? first : null;
}

/** What identifies the machine behind a host. */
export function identityOf(host: string, route: HostRoute | undefined): Identity {
  return { addresses: [route?.address ?? host], macs: route?.mac == null ? [] : [route.mac] };
}

/** The dependencies that are unavailable while the machines for which `isDown` is true are down. */
export function lossesWhile(
  inventory: Inventory,
  facts: DoctorFacts,
  isDown: (machine: Machine) => boolean,
): Loss[] {
  const { routes = {}, secretHosts, savedHosts = [] } = facts.network ?? {};
  const machines = machinesOf(inventory, facts);
  const failed = machines.filter(isDown);
  const down = (identity: Identity, role: Loss['role']): Cause | null => {
    // In a large fleet, searching the failed machines first rules out nearly everything.
    const machine = locate(failed, identity) === null ? null : locate(machines, identity);
    return machine !== null && isDown(machine) ? { role, machine } : null;
  };
  const at = (host: string): Identity => identityOf(host, routes[host]);
  const onRoute = (host: string): Cause | null => {
    const gateway = routes[host]?.gateway ?? null;
    return down(at(host), 'provider') ?? (gateway === null ? null : down(at(gateway), 'gateway'));
  };
  const onLookup = (host: string): Cause | null => {
    const [first = null, ...others] = (routes[host]?.nameServers ?? []).map(onRoute);
    if (first === null || others.includes(null)) return null;
    return first.role === 'provider' ? { ...first, role: 'name-server' } : first;
  };
  // The nodes' routes and name servers may differ from this machine's.
  const fromNodes = (cluster: string | null, host: string): Cause | null => {
    const nodes = facts.clusters[cluster ?? '']?.nodes ?? [];
    const named = failed.find(
      (machine) =>
        machine.guest === null &&
        machine.cluster === cluster &&
        // At localhost, each node reaches only its own server.
        (isLocalhost(host) || (routes[host]?.address == null && host.split('.')[0] === machine.node)),
    );
    if (named !== undefined) return { role: 'provider', machine: named };
    const [address = ''] = at(host).addresses;
    const networks = nodes.flatMap(({ network }) => network ?? []);
    const isRouted =
      isIP(address) !== 0 && !networks.some(({ cidrs }) => cidrs.some((cidr) => isInNetwork(address, cidr)));
    const gateway = networks.flatMap(({ gateways }) => gateways).find((each) => isIP(each) === isIP(address));
    return (
      down(at(host), 'provider') ?? (isRouted && gateway !== undefined ? down(at(gateway), 'gateway') : null)
    );
  };
  const causeOf = ({ kind, cluster, host }: Dependency): Cause | null => {
    if (kind === 'host')
      return inventory.mutual !== undefined || hasOtherHost(facts) ? null : down(facts.runner, 'provider');
    if (kind === 'storage' || kind === 'share' || kind === 'qdevice') return fromNodes(cluster, host);
    if (kind === 'notification' && savedHosts.includes(host)) return onRoute(host);
    // The checked host is the guest itself, which its copy replaces.
    if (kind === 'check') return onLookup(host);
    const cause = onRoute(host) ?? onLookup(host);
    // A node's own API is part of the node.
    return kind === 'endpoint' && cause?.role === 'provider' && cause.machine.guest === null ? null : cause;
  };
  return dependenciesOf(inventory, facts.clusters, secretHosts).flatMap((dependency) => {
    const cause = causeOf(dependency);
    return cause === null ? [] : [{ ...dependency, ...cause }];
  });
}

/** The nodes and the running guests. A guest that reports no address has those of its checks. */
function machinesOf(inventory: Inventory, { clusters, network, state }: DoctorFacts): Machine[] {
  const nodes = Object.entries(clusters).flatMap(([cluster, own]) =>
    own.nodes.map((node) => ({
      cluster,
      node: node.name,
      guest: null,
      // A stand-alone node may report another address than the one at which it is used.
      addresses: [
        ...addressesOfNode(node),
        ...(own.nodes.length === 1 ? (inventory.clusters[cluster]?.endpoints ?? []).map(hostIn) : []),
      ],
      macs: [],
    })),
  );
  const checksOf = ({ cluster, guest }: Machine): string[] =>
    Object.values(inventory.guests)
      .filter((entry) => {
        const current = state.containers[entry.name]?.current ?? entry;
        return current.cluster === cluster && current.vmid === guest?.vmid;
      })
      .flatMap(({ checks }) => checks.map(probeHost).filter((host) => isIP(host) !== 0));
  const guests = (network?.guests ?? []).map((machine) =>
    machine.addresses.length > 0 ? machine : { ...machine, addresses: checksOf(machine) },
  );
  return [...nodes, ...guests];
}

/** A dependency that may fail with a node. `candidates`: the guests there that could be its host. */
export interface Unlocated extends Dependency {
  readonly why: 'unknown-host' | 'unresolved' | 'unmatched';
  readonly candidates: readonly Machine[];
}

/** The storage servers and notification targets that are not known to be independent of a node, nor to fail with it. */
export function unlocatedOn(
  inventory: Inventory,
  facts: DoctorFacts,
  { cluster, node }: Target,
): Unlocated[] {
  const { routes = {}, secretHosts } = facts.network ?? {};
  const machines = machinesOf(inventory, facts);
  const here = machines.filter((machine) => machine.cluster === cluster && machine.node === node);
  return dependenciesOf(inventory, facts.clusters, secretHosts).flatMap((dependency): Unlocated[] => {
    const { kind, host } = dependency;
    if ((kind !== 'storage' && kind !== 'share' && kind !== 'notification') || isLoopback(host)) return [];
    if (host === '') return [{ ...dependency, why: 'unknown-host', candidates: [] }];
    const identity = identityOf(host, routes[host]);
    const [address = ''] = identity.addresses;
    // Only the nodes need a storage's name, so they may resolve one that this machine does not.
    if (isIP(address) === 0)
      return kind !== 'notification' ? [{ ...dependency, why: 'unresolved', candidates: [] }] : [];
    if (isPublic(address) || locate(machines, identity) !== null) return [];
    const candidates = here.filter(
      ({ guest, addresses, macs }) =>
        addresses.includes(address) ||
        (guest !== null && addresses.length === 0 && macs.length > 0 && identity.macs.length === 0),
    );
    return candidates.length === 0 ? [] : [{ ...dependency, why: 'unmatched', candidates }];
  });
}

/** Whether Proxmox VE's own HA manager restarts the machine on another node. */
export function isRestartedByHa({ observation }: DoctorFacts, { cluster, guest }: Machine): boolean {
  const entries = observation.clusters[cluster]?.ha ?? [];
  return guest !== null && entries.some(({ sid, state }) => sid === haSid(guest) && state === 'started');
}

/** Whether the nodes share the state, and this one polls. Before the installation, all are expected to. */
export function pollsOn({ runner, state, at, observation }: DoctorFacts, node: string): boolean {
  if (runner.stateFs.kind !== 'cluster') return false;
  const polledAt = lastPollOn(state, node);
  if (polledAt === undefined) return state.lastRunAt === null;
  // After a gap or a loss of quorum, some node is the first to poll again. The others are late once it has missed them.
  const isOnline = Object.values(observation.clusters).some((view) => isNodeOnline(view, node));
  const lateSince = isOnline ? (state.needs[`service ${node}`]?.since ?? at) : polledAt;
  return at - Math.max(polledAt, lateSince) < RECENT_POLL_MS;
}

/** Whether several nodes poll. */
function hasOtherHost(facts: DoctorFacts): boolean {
  const nodes = Object.values(facts.observation.clusters).flatMap((view) => view.nodes);
  return nodes.filter(({ name }) => pollsOn(facts, name)).length > 1;
}
