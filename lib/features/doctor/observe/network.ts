/** Reads the addresses of running guests, which locate a failover's dependencies. */

import pLimit from 'p-limit';
import { storedKind } from '../../../model/cluster/guest-kind.ts';
import type { ClusterView, GuestDetail, GuestView } from '../../../model/cluster/observation.ts';
import { roleInView } from '../../../model/copies/guest-role.ts';
import type { Runtime } from '../../../model/runtime.ts';
import type { PveReads } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { counted } from '../../../util/text.ts';
import { identityOf, locate } from '../decide/dependencies/locate.ts';
import type { Machine } from '../decide/facts.ts';

const MAX_PARALLEL_REQUESTS = 8;

/** The machine in `machines` that has this host name or address; null: no match is known. */
export async function machineAt<T extends Pick<Machine, 'addresses' | 'macs'>>(
  host: string,
  machines: readonly T[],
  runtime: Pick<Runtime, 'route'>,
): Promise<T | null> {
  return locate(machines, identityOf(host, await runtime.route?.(host)));
}

/** The running guests of online nodes, without test copies. `unread`: a message about unreadable configs. */
export async function readRunningGuests(
  api: PveReads,
  view: ClusterView,
  options: CallOptions,
): Promise<{ readonly guests: Machine[]; readonly unread: string[] }> {
  const online = new Set(
    view.nodes.flatMap((node) => (node.online && node.apiAnswers !== false ? [node.name] : [])),
  );
  const details = new Map(view.details.map((detail) => [`${detail.node}/${detail.vmid}`, detail]));
  const running = view.guests.filter(
    (guest) => guest.status === 'running' && online.has(guest.node) && roleInView(view, guest) !== 'test',
  );
  const errors: string[] = [];
  const guests = await pLimit(MAX_PARALLEL_REQUESTS).map(running, async (guest): Promise<Machine[]> => {
    const { node, vmid, name } = guest;
    try {
      const config = details.get(`${node}/${vmid}`) ?? (await api.survey.config(node, guest, options)).facts;
      const addresses = await readGuestAddresses(api, guest, config, options);
      const ref = { vmid, ...storedKind(guest), name };
      return [
        { cluster: view.cluster, node, guest: ref, addresses, macs: config.macs, nets: config.config.nets },
      ];
    } catch (error) {
      rethrowUnlessRequestFailed(error, options.signal);
      errors.push(messageOf(error));
      return [];
    }
  });
  const unread = errors
    .slice(0, 1)
    .map((first) => `addresses of ${counted(errors.length, 'guest')}: ${first}`);
  return { guests: guests.flat(), unread };
}

/** The addresses in a guest's config; if it has none, those that its node or its agent reports. */
export async function readGuestAddresses(
  api: PveReads,
  guest: GuestView,
  {
    ips,
    macs,
    config,
  }: Pick<GuestDetail, 'config'> & Pick<Machine, 'macs'> & { readonly ips: readonly string[] },
  options: CallOptions,
): Promise<readonly string[]> {
  const canReport = guest.status === 'running' && (guest.type === 'lxc' || config.vm?.agent === true);
  if (ips.length > 0 || !canReport) return ips;
  try {
    return await api.survey.addresses(guest.node, { ...guest, macs }, options);
  } catch (error) {
    // An agent is optional. The guest can still be found by its MAC address.
    rethrowUnlessRequestFailed(error, options.signal);
    return [];
  }
}
