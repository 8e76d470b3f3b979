/** Names the links that a planned move cuts. A bridge without a port connects only the guests of its own node. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { bridgeOf } from '../../model/cluster/nets.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import { orUnknown } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';

/** `batch`: the decisions of the same command. Other guests are read only if this one has such a bridge. */
export async function withSplitBridges(
  { apis, signal }: ActContext,
  decision: Decision,
  { observation, batch }: { readonly observation: Observation; readonly batch: readonly Decision[] },
): Promise<Decision> {
  const { action, container } = decision;
  if (action?.mode !== 'planned' || action.stopped !== undefined) return decision;
  const { from, target } = action;
  const [view, api] = [observation.clusters[from.cluster], apis.get(from.cluster)];
  const nets = detailOfCopy(observation, from)?.config.nets ?? [];
  const bridges = (view?.nodes.find(({ name }) => name === from.node)?.bridges ?? []).filter(
    ({ name, hasPort }) =>
      hasPort === false && nets.some((net) => net.bridge === name && net.isDown !== true),
  );
  if (view === undefined || api === undefined || bridges.length === 0 || nodeKey(from) === nodeKey(target))
    return decision;
  const companions = batch.flatMap(({ action: other }) =>
    other?.from.cluster === from.cluster && nodeKey(other.target) === nodeKey(target) ? other.from.vmid : [],
  );
  const others = await Promise.all(
    view.guests
      .filter(
        ({ node, status, vmid }) => node === from.node && status === 'running' && !companions.includes(vmid),
      )
      .map(async (guest) => ({
        guest,
        nets: await orUnknown(api.nets(guest.node, guest, { signal }), signal),
      })),
  );
  const warnings = bridges.flatMap(({ name }) => {
    // A guest that cannot be read may be on the bridge.
    const peers = others
      .filter((other) => other.nets === undefined || Object.values(other.nets).map(bridgeOf).includes(name))
      .map(({ guest }) => `${guestLabel(guest)} (${guest.name})`);
    return peers.length === 0
      ? []
      : `${name} has no port, so from ${target.node}, ${container} cannot reach ${listed(peers)} through it`;
  });
  return { ...decision, why: [decision.why, ...warnings].join('; ') };
}
