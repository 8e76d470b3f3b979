/** A guest's network interfaces, as far as they can conflict with those of another guest. Pure. */

import * as z from 'zod';
import type { GuestDetail } from './guest-view.ts';

/** `network`: the bridge and the VLAN; null: the interface is disconnected. */
export const Interfaces = z.array(z.object({ mac: z.string(), network: z.string().nullable() }));
export type Interfaces = z.infer<typeof Interfaces>;

/** Proxmox VE gives each interface a MAC address, so both lists have the same order. */
export function interfacesOf({ macs, config }: Pick<GuestDetail, 'macs' | 'config'>): Interfaces {
  return config.nets.flatMap(({ bridge, tag, isDown }, index) => {
    const mac = macs[index];
    // VLAN 1 is a bridge's untagged one.
    return mac === undefined
      ? []
      : { mac, network: bridge === null || isDown ? null : `${bridge}.${tag ?? 1}` };
  });
}
