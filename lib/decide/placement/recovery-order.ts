/** Orders the guests of one recovery, so that those that others need come first, and the rest wait least. Pure. */

import type { Startup } from '../../model/cluster/guest-config.ts';
import type { Inventory, ProtectedGuest } from '../../model/inventory/inventory.ts';
import { probeHost } from '../../model/inventory/probe.ts';
import { byBootOrder } from './boot-order.ts';

/** A VM without a guest agent shows no address, so its name is the only hint. */
const ROUTER_PRODUCT = /(?:^|[-_.])(?:opnsense|pfsense|openwrt|vyos|ipfire|routeros)\d*(?:$|[-_.])/;
const ROUTER_WORD = /(?:^|[-_.])(?:router|firewall)\d*(?:$|[-_.])/;
const NAME_SERVER = /pi-?hole|adguard|unbound|technitium|(?:^|-)dns\d*(?:-|$)/;
const DNS_PORT = 53;

/** Whether the name has a router's product name, or says nothing but `router`. `llm-router` is a web service. */
export function isNamedAsRouter(name: string): boolean {
  return ROUTER_PRODUCT.test(name) || ROUTER_WORD.exec(name)?.[0] === name;
}

/** What the guest's entry shows it to be; null: neither. */
export function networkRoleOf({ name, checks }: ProtectedGuest): 'router' | 'name server' | null {
  if (ROUTER_PRODUCT.test(name) || ROUTER_WORD.test(name)) return 'router';
  const servesNames = checks.some(
    (check) => check.kind === 'dns' || (check.kind === 'tcp' && check.port === DNS_PORT),
  );
  return servesNames || NAME_SERVER.test(name) ? 'name server' : null;
}

export interface Waiting {
  readonly guest: ProtectedGuest;
  readonly startup?: Startup | undefined;
  /** The size of its backup; undefined: unknown, or nothing is restored. */
  readonly bytes?: number | undefined;
}

/** Sorts by priority and start order. Among equals, the guests that others need come first, and then the smallest. */
export function sortForRecovery<T>(
  inventory: Pick<Inventory, 'guests' | 'clusters'>,
  all: readonly T[],
  waitingOf: (item: T) => Waiting,
): T[] {
  const needed = new Set(Object.values(inventory.guests).flatMap(({ needs = [] }) => needs));
  // The gateway and the name server are the usual canaries.
  const canaries = Object.values(inventory.clusters).flatMap((cluster) => cluster.canaries.map(probeHost));
  const isNeeded = (guest: ProtectedGuest): boolean =>
    needed.has(guest.name) ||
    networkRoleOf(guest) !== null ||
    guest.checks.map(probeHost).some((host) => host !== '' && canaries.includes(host));
  return all
    .map((item) => {
      const { guest, startup, bytes = 0 } = waitingOf(item);
      return { item, priority: guest.priority, startup, rank: isNeeded(guest) ? 0 : 1, bytes };
    })
    .toSorted((a, b) => byBootOrder(a, b) || a.rank - b.rank || a.bytes - b.bytes)
    .map(({ item }) => item);
}
