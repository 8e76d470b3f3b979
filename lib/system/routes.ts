/** Reads the route to a host from Linux's network tables. If a table is missing, that part is unknown. */

import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import type { HostRoute } from '../model/runtime.ts';
import { isLoopback } from '../util/address.ts';
import { withDeadline, type Clock } from '../util/clock.ts';
import { findInHostsFile } from '../util/hosts-file.ts';
import { lookUpAddresses } from './lookup.ts';

const LOOKUP_TIMEOUT_MS = 5_000;
const SYSTEMD_STUB = '127.0.0.53';
const [ROUTE_UP, ARP_COMPLETE] = [0x1, 0x2];

export async function readRoute(host: string, clock: Clock): Promise<HostRoute> {
  if (isLoopback(host)) return { address: null, mac: null, nameServers: [], gateway: null };
  const known = isIP(host) === 0 ? findInHostsFile(await table('/etc/hosts'), host)[0]?.address : host;
  const address = known ?? (await resolve(host, clock));
  const [routes, neighbors, resolver, systemd] = await Promise.all([
    table('/proc/net/route'),
    table('/proc/net/arp'),
    table('/etc/resolv.conf'),
    table('/run/systemd/resolve/resolv.conf'),
  ]);
  // Names below .local are resolved by multicast.
  const needsServer = known === undefined && !/\.local\.?$/i.test(host);
  return {
    address,
    mac: address === null ? null : macIn(neighbors, address),
    nameServers: needsServer ? nameServersIn(resolver, systemd) : [],
    gateway: address === null ? null : gatewayIn(routes, address),
  };
}

/** The text of a file; empty if it is missing or unreadable. */
function table(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}

/** Null if the name does not resolve now. The checks of the host with that name report this. */
function resolve(name: string, clock: Clock): Promise<string | null> {
  return withDeadline(clock, LOOKUP_TIMEOUT_MS, undefined, () => lookUpAddresses(name)).then(
    (all) => (all.find(({ family }) => family === 4) ?? all[0])?.address ?? null,
    () => null,
  );
}

function rowsOf(text: string): string[][] {
  return text.split('\n').map((line) => line.trim().split(/\s+/));
}

/** The name servers in resolv.conf. The systemd-resolved stub is replaced by its upstream servers. */
export function nameServersIn(resolver: string, systemd = ''): string[] {
  return rowsOf(resolver)
    .flatMap(([key, server]) => (key === 'nameserver' && server !== undefined ? [server] : []))
    .flatMap((server) => (server === SYSTEMD_STUB ? nameServersIn(systemd) : [server]));
}

/** The MAC address of a neighbor in /proc/net/arp. */
export function macIn(neighbors: string, address: string): string | null {
  const row = rowsOf(neighbors).find(
    ([ip, , flags]) => ip === address && (Number(flags) & ARP_COMPLETE) !== 0,
  );
  return row?.[3]?.toUpperCase() ?? null;
}

/**
 * The gateway of the most specific IPv4 route in /proc/net/route, which has its addresses in little-endian hexadecimal.
 */
export function gatewayIn(routes: string, address: string): string | null {
  if (isIP(address) !== 4) return null;
  const wanted = Buffer.from(address.split('.').map(Number)).readUInt32LE();
  const [best] = rowsOf(routes)
    .map(([, destination, gateway, flags, , , metric, mask]) => ({
      destination: Number(`0x${destination}`),
      gateway: Number(`0x${gateway}`),
      mask: Number(`0x${mask}`),
      metric: Number(metric),
      isUp: (Number(`0x${flags}`) & ROUTE_UP) !== 0,
    }))
    .filter(({ isUp, destination, mask }) => isUp && (wanted & mask) >>> 0 === destination)
    .toSorted((a, b) => b.mask - a.mask || a.metric - b.metric);
  if (best === undefined || best.gateway === 0) return null;
  return [0, 8, 16, 24].map((shift) => (best.gateway >>> shift) & 0xff).join('.');
}
