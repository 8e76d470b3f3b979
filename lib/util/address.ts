/** Classifies addresses: public, loopback, or in the same subnet. */

import { BlockList, isIP } from 'node:net';

const privateRanges = new BlockList();
for (const [net, prefix] of [
  ['0.0.0.0', 8],
  ['10.0.0.0', 8],
  // Carrier-grade NAT and overlay networks.
  ['100.64.0.0', 10],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['224.0.0.0', 3],
] as const)
  privateRanges.addSubnet(net, prefix, 'ipv4');
for (const [net, prefix] of [
  ['::', 127],
  ['fc00::', 7],
  ['fe80::', 10],
  ['ff00::', 8],
] as const)
  privateRanges.addSubnet(net, prefix, 'ipv6');

/** Whether an address is on the public internet. False for names, since they are not resolved here. */
export function isPublic(address: string): boolean {
  const version = isIP(address);
  return version !== 0 && !privateRanges.check(address, version === 4 ? 'ipv4' : 'ipv6');
}

const loopbackRanges = new BlockList();
loopbackRanges.addSubnet('127.0.0.0', 8, 'ipv4');
loopbackRanges.addAddress('::1', 'ipv6');
// Connecting to "any address" reaches the machine itself.
loopbackRanges.addAddress('0.0.0.0', 'ipv4');
loopbackRanges.addAddress('::', 'ipv6');

/** Whether a host is a loopback address: 127.0.0.0/8 (also IPv4-mapped), ::1, localhost. */
export function isLoopback(host: string): boolean {
  const address = host.replace(/^\[|\]$/g, '').toLowerCase();
  const version = isIP(address);
  if (version === 4) return loopbackRanges.check(address, 'ipv4');
  if (version === 6) return loopbackRanges.check(address, 'ipv6');
  return address === 'localhost' || address.endsWith('.localhost');
}

/** Whether a server's address means the machine that uses it. The other loopback addresses are machines of the lab. */
export function isLocalhost(host: string): boolean {
  return ['localhost', '127.0.0.1', '::1'].includes(host);
}

/** Whether two addresses are in the same /24 (IPv6: /64), the usual size of a LAN. Loopback addresses are in none. */
export function isSameSubnet(a: string, b: string): boolean {
  return !isLoopback(a) && isInNetwork(b, `${a}/${isIP(a) === 4 ? 24 : 64}`);
}

/** Whether an address is in a network such as `10.0.0.11/24`. */
export function isInNetwork(address: string, cidr: string): boolean {
  const [net = '', prefix = ''] = cidr.split('/');
  const version = isIP(net);
  if (version === 0 || version !== isIP(address) || !/^\d+$/.test(prefix)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const subnet = new BlockList();
  subnet.addSubnet(net, Math.min(Number(prefix), version === 4 ? 32 : 128), family);
  return subnet.check(address, family);
}

/**
 * Whether the text is an address that a real node can have. That excludes loopback, where this host's own kernel replies
 * (the lab), and the documentation ranges (RFC 5737, 3849), where nothing does.
 */
export function isRealAddress(ip: string): boolean {
  return (
    isIP(ip) !== 0 &&
    !/^(?:127\.|0\.0\.0\.0$|192\.0\.2\.|198\.51\.100\.|203\.0\.113\.|::$|::1$|::ffff:127\.|2001:0?db8:)/i.test(
      ip,
    )
  );
}
