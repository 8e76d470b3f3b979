/**
 * Refuses to power on a node that would get quorum with outdated configs, and so start the originals of moved guests.
 */

import { nodesThatMissedFailover } from '../../decide/copies/outdated-view.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { firstQuorate } from '../../pve/quorate.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';
import type { NodeRef } from './confirm.ts';

/** Throws BlockedError if the node would get quorum without any node that has the newest configs. */
export async function refuseOutdatedBoot(context: ActContext, { cluster, node }: NodeRef): Promise<void> {
  const { apis, signal } = context;
  const state = context.state.read();
  const missed = Object.entries(state.containers).flatMap(([name, record]) => {
    const nodes = record.current?.cluster === cluster ? nodesThatMissedFailover(record, state) : [];
    return nodes.includes(node) ? [{ name, nodes }] : [];
  });
  const api = apis.get(cluster);
  const known = state.clusters[cluster];
  if (missed.length === 0 || api === undefined || known === undefined) return;
  const viewRequests = api.endpoints.map((endpoint) => api.endpointView(endpoint, { signal }));
  const quorate = await firstQuorate(viewRequests);
  const views = quorate === undefined ? await Promise.all(viewRequests) : [quorate];
  const online = new Set([node, ...views.flatMap((view) => view.online)]);
  const guests = missed.filter(({ nodes }) => [...online].every((name) => nodes.includes(name)));
  // If it is not known whether an even number of nodes has a QDevice, it counts as present.
  const device = (known.hasQdevice ?? known.nodes.length % 2 === 0) ? 1 : 0;
  if (guests.length === 0 || 2 * (online.size + device) <= known.nodes.length + device) return;
  const names = guests.map(({ name }) => name);
  const newest = known.nodes.filter(({ name }) => guests.every(({ nodes }) => !nodes.includes(name)));
  const first = listed(newest.map(({ name }) => name));
  throw new BlockedError(
    `refusing to power on ${node}: it missed the failover of ${listed(names)}, and would gain quorum alone with outdated configs and start guests with old data`,
    {
      hint: advice`start ${first} first and wait until it is online; if it cannot boot, run ${proxwarden('fence on', node, { yes: node, force: true })}, wait until ${node} is online, then run ${proxwarden('failover', names)}`,
    },
  );
}
