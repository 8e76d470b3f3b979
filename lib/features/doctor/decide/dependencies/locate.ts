/** Finds the guest or node that provides a dependency, and the dependencies that fail with a node. Pure. */
import { haSid, type GuestRef } from '../../../../model/cluster/guest-kind.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import type { HostRoute } from '../../../../model/runtime.ts';
import { isLoopback } from '../../../../util/address.ts';
import { dependenciesOf, type Dependency } from './dependencies.ts';
import type { DoctorFacts } from '../facts.ts';
import { hostIn } from '../../../../util/url.ts';

/** A node, or a running guest on it. */
export interface Machine {
  readonly cluster: string;
  readonly node: string;
  /** Null: the node itself. */
  readonly guest: (GuestRef & { readonly name: string }) | null;
  readonly addresses: readonly string[];
  readonly macs: readonly string[];
}

export interface NetworkFacts {
  /** From the ProxWarden host to each dependency, and to the name servers and gateways on the way. */
  readonly routes: Readonly<Record<string, HostRoute>>;
  /** All running guests whose config could be read, protected or not. */
  readonly guests: readonly Machine[];
}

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
  const { routes = {}, guests = [] } = facts.network ?? {};
  const nodes = Object.entries(facts.clusters).flatMap(([cluster, own]) =>
    own.nodes.map(({ name, ip }) => ({
      cluster,
      node: name,
      guest: null,
      // A stand-alone node may report another address than the one at which it is used.
      addresses: [
        ...(ip === null ? [] : [ip]),
        ...(own.nodes.length === 1 ? (inventory.clusters[cluster]?.endpoints ?? []).map(hostIn) : []),
      ],
      macs: [],
    })),
  );
  const machines: readonly Machine[] = [...nodes, ...guests];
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
  const causeOf = ({ kind, host }: Dependency): Cause | null => {
    if (kind === 'host') return hasOtherHost(facts) ? null : down(facts.runner, 'provider');
    // The nodes reach these, and their routes and name servers may differ from this machine's.
    if (kind === 'storage' || kind === 'qdevice') return down(at(host), 'provider');
    const cause = onRoute(host) ?? onLookup(host);
    // A node's own API is part of the node.
    return kind === 'endpoint' && cause?.role === 'provider' && cause.machine.guest === null ? null : cause;
  };
  return dependenciesOf(inventory, facts.clusters).flatMap((dependency) => {
    const cause = causeOf(dependency);
    return cause === null ? [] : [{ ...dependency, ...cause }];
  });
}

/** Whether Proxmox VE's own HA manager restarts the machine on another node. */
export function isRestartedByHa({ observation }: DoctorFacts, { cluster, guest }: Machine): boolean {
  const entries = observation.clusters[cluster]?.ha ?? [];
  return guest !== null && entries.some(({ sid, state }) => sid === haSid(guest) && state === 'started');
}

/** Whether the nodes share the state, and several of them poll. */
function hasOtherHost({ runner, state, at }: DoctorFacts): boolean {
  const polling = Object.values(state.runners).filter((polledAt) => at - polledAt <= RECENT_POLL_MS);
  return runner.stateFs.kind === 'cluster' && polling.length > 1;
}
