/** The network addresses of the machine that ProxWarden runs on. */
import { networkInterfaces } from 'node:os';

/** The machine's own addresses, and those of its network cards (upper case, with colons). */
export function ownAddresses(): { readonly addresses: readonly string[]; readonly macs: readonly string[] } {
  const own = Object.values(networkInterfaces())
    .flatMap((list) => list ?? [])
    .filter((one) => !one.internal);
  return {
    addresses: [...new Set(own.map((one) => one.address))],
    macs: [...new Set(own.map((one) => one.mac.toUpperCase()))],
  };
}
