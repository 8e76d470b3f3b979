/** What a node offers to guests. Each field is read only if one needs it, and is undefined if it was not read. */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';
import { HostPath } from './host-settings.ts';

export const PciDevice = z.object({
  /** `0000:01:00.0` */
  address: z.string(),
  /** `0x030000` */
  classCode: z.string(),
  name: z.string().nullable(),
});
export type PciDevice = Immutable<z.infer<typeof PciDevice>>;

export const NodeHardware = z.object({
  /** The number of logical processors. */
  cpus: z.number().optional(),
  swapBytes: z.number().optional(),
  /**
   * The mappings with an entry for the node. `path`: `/mapping/pci/gpu`. `takenBy`: the running VMs that leave no
   * device free.
   */
  mappings: z
    .array(
      z.object({
        path: z.string(),
        takenBy: z.array(z.number()),
        /** The number of its PCI devices that no running VM uses. */
        free: z.number().optional(),
      }),
    )
    .optional(),
  /** The volume IDs of the snippets that the token can see. */
  snippets: z.array(z.string()).optional(),
  /** The paths and volume IDs that guests name, as the root shell sees them; null: the shell is not available. */
  paths: z.record(z.string(), HostPath).nullish(),
  /** Read on the node of a VM that names a PCI address. */
  pci: z.array(PciDevice).optional(),
});
export type NodeHardware = Immutable<z.infer<typeof NodeHardware>>;

/**
 * The addresses in a `hostpci` value or a mapping's entry, with their domain. One without a function means all
 * functions.
 */
export function pciAddresses(value: string): string[] {
  const host = value.split(',').find((part) => part.startsWith('host=') || !part.includes('='));
  const addresses = host?.replace('host=', '').toLowerCase().split(';') ?? [];
  return addresses.filter((id) => id !== '').map((id) => (id.split(':').length > 2 ? id : `0000:${id}`));
}

/** The addresses of all interfaces of a node. */
export interface NodeNetwork {
  /** With their prefix length: `10.0.0.11/24`. */
  readonly cidrs: readonly string[];
  readonly gateways: readonly string[];
}
