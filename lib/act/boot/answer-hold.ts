/** Applies the boot rule (decide/boot/boot-rule.ts) after a poll. No pause or maintenance suspends it. */

import { dueCopies, lastOrderToStart } from '../../decide/boot/boot-rule.ts';
import { bootTimeOf } from '../../decide/nodes/booting.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { missedFailoversIn } from '../../model/cluster/outdated-view.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import { isSharedByNodes } from '../../state/on-nodes/local-record.ts';
import { orUnknown } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import type { BackupSearch } from '../two-nodes/newer-copies.ts';
import { witnessOf } from './ask-witness.ts';
import { awaitsConversion, awaitsWitness, bootedNodeOf, clearBoot } from './held-node.ts';
import { leaveSignOfLife } from './marks.ts';
import { settle, type BootResult } from './settle.ts';

/** `search`: the result of `askWitness`. `isConfirmed`: an operator has ruled out the failovers that no witness shows. */
export async function applyBootRule(
  context: ActContext,
  observation: Observation,
  search: BackupSearch | null,
  isConfirmed = false,
): Promise<BootResult & { readonly hasAnswered: boolean }> {
  const { inventory, state, runtime } = context;
  await leaveSignOfLife(context, observation);
  const situation = { inventory, observation, state: state.read(), now: runtime.clock.now() };
  const own = await bootedNodeOf(context);
  const view = observation.clusters[own?.cluster ?? ''];
  // Without a view of its own node, ProxWarden stays silent, and the hold decides after its three minutes.
  if (own === null || view?.via == null || (own.kind !== 'pair' && search === null))
    return { held: [], blocked: await settleOutdatedNodes(context, situation), hasAnswered: false };

  const { kind, isHolding } = own;
  // A converted state could win the database, so it needs a witness for the guests that have started too.
  const due = dueCopies(situation, own, {
    isHolding,
    withCurrent: kind === 'minority' && awaitsConversion(),
  });
  const witness = await witnessOf(context, situation, { own, search, due, isConfirmed });
  const { held, blocked } = await settle(context, { ...situation, ...witness }, { ...own, obeys: true }, due);
  const elsewhere = await settleOutdatedNodes(context, situation, own);
  if (held.length === 0 && (await awaitsWitness(runtime))) await clearBoot(runtime);
  // While the hold waits, the node runs no backup job. So it ends if only ProxWarden's own starts are left.
  const inHold = held.filter(({ starter }) => starter === 'node');
  const others = view.guests.flatMap(({ node, vmid }) =>
    node === own.node && held.every((each) => each.vmid !== vmid) ? [vmid] : [],
  );
  const last = lastOrderToStart(inHold, witness.doubtMs);
  if (isHolding)
    runtime.localNode?.answerHold(
      state.local,
      inHold.length === 0 ? 'all' : { vmids: await upToOrder(context, own, others, last), at: situation.now },
    );
  return { held, blocked: [...blocked, ...elsewhere], hasAnswered: true };
}

/**
 * A host that knows of a missed failover blocks the originals on the other nodes, while their holds wait. A separate host
 * also starts a replaced gateway, which no hold can recognize.
 */
async function settleOutdatedNodes(
  context: ActContext,
  situation: Situation,
  own?: Target,
): Promise<string[]> {
  const { observation, now } = situation;
  const obeys = isSharedByNodes(context.state);
  // If the outdated configs have replaced the newer ones, the nodes' own hosts repair that by the marker rule.
  const isOutdated = (view: ClusterView): boolean =>
    (obeys ? missedFailoversIn(view) : (view.outdated ?? [])).length > 0;
  const blocked: string[] = [];
  for (const view of Object.values(observation.clusters))
    for (const { name: node } of isOutdated(view) ? view.nodes.filter((n) => n.online) : []) {
      const place = { cluster: view.cluster, node, absent: [], obeys };
      if (own !== undefined && nodeKey(own) === nodeKey(place)) continue;
      const doubtMs = now - (bootTimeOf(observation, place) ?? now);
      const boot = { ...situation, doubtMs, isAnswered: false, doubtAbout: () => null };
      const due = dueCopies(situation, place, { isHolding: true });
      blocked.push(...(await settle(context, boot, place, due)).blocked);
    }
  return blocked;
}

/** Those of the node's guests whose `startup` order is at most `last`. One that cannot be read is not kept waiting. */
async function upToOrder(
  { apis, signal }: ActContext,
  { cluster, node }: Target,
  vmids: readonly number[],
  last: number,
): Promise<readonly number[]> {
  const api = apis.get(cluster);
  if (api === undefined || last === Infinity) return vmids;
  const early: number[] = [];
  for (const vmid of vmids) {
    const detail = await orUnknown(api.guestDetail(node, vmid, { signal, statusMs: 0 }), signal);
    if (detail === undefined || (detail.config.startup?.order ?? Infinity) <= last) early.push(vmid);
  }
  return early;
}
