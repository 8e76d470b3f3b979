/** Finds the guests without which a home has no network: its router and its name servers. */

import { networkRoleOf } from '../../../decide/placement/recovery-order.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { Runtime } from '../../../model/runtime.ts';
import type { PveReads } from '../../../pve/api.ts';
import { machineAt, readGuestAddresses } from '../../doctor/observe/network.ts';

export interface EssentialGuest {
  readonly name: string;
  readonly role: 'router' | 'name server';
}

/** Those of `guests` that start at boot. Throws PveError. */
export async function findEssentialGuests(
  guests: readonly ProtectedGuest[],
  nodes: readonly {
    readonly cluster: { readonly name: string };
    readonly node: string;
    readonly api: PveReads;
  }[],
  { runtime, signal }: { readonly runtime: Pick<Runtime, 'route'>; readonly signal: AbortSignal },
): Promise<EssentialGuest[]> {
  const gateways = new Set<string>();
  const machines: { guest: ProtectedGuest; addresses: readonly string[]; macs: readonly string[] }[] = [];
  for (const { cluster, node, api } of nodes) {
    for (const gateway of (await api.survey.nodeNetwork(node, { signal })).gateways) gateways.add(gateway);
    for (const view of (await api.resources({ signal })).guests) {
      const guest = guests.find((each) => each.cluster === cluster.name && each.vmid === view.vmid);
      if (guest === undefined) continue;
      const { facts, networks } = await api.survey.config(node, view, { signal });
      for (const gateway of networks.flatMap((network) => network.gateways)) gateways.add(gateway);
      const addresses = await readGuestAddresses(api, view, facts, { signal });
      if (facts.onboot) machines.push({ guest, addresses, macs: facts.macs });
    }
  }
  const routers = await Promise.all([...gateways].map((gateway) => machineAt(gateway, machines, runtime)));
  return machines.flatMap((machine): EssentialGuest[] => {
    const role = routers.includes(machine) ? 'router' : networkRoleOf(machine.guest);
    return role === null ? [] : [{ name: machine.guest.name, role }];
  });
}
