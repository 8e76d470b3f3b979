/** The network addresses of the machine that ProxWarden runs on. */

import { networkInterfaces } from 'node:os';

/** This host's IP addresses and MAC addresses (upper case, with colons). */
export function hostAddresses(): { readonly addresses: readonly string[]; readonly macs: readonly string[] } {
  const external = Object.values(networkInterfaces())
    .flatMap((list) => list ?? [])
    .filter((networkInterfaceInfo) => !networkInterfaceInfo.internal);
  return {
    addresses: [...new Set(external.map((networkInterfaceInfo) => networkInterfaceInfo.address))],
    macs: [...new Set(external.map((networkInterfaceInfo) => networkInterfaceInfo.mac.toUpperCase()))],
  };
}
