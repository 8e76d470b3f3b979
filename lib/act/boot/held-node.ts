/** Finds out whether this host is a node to which the boot rule applies (model/cluster/boot-hold.ts). */

import { dirname } from 'node:path';
import { ownPeer } from '../../decide/mutual/silent-peer.ts';
import { hasRebooted } from '../../decide/two-nodes/lone-node.ts';
import { MARKER_PREFIX } from '../../model/cluster/boot-hold.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';
import { ownMember } from '../../model/inventory/mutual.ts';
import type { Runtime } from '../../model/runtime.ts';
import { isLater } from '../../model/state/clock-skew.ts';
import type { State } from '../../model/state/state.ts';
import { readMembership } from '../../state/directory/members.ts';
import { isSharedByNodes, openRecord } from '../../state/on-nodes/local-record.ts';
import { lacksMajority, quorateMembers } from '../../state/on-nodes/lone-record.ts';
import { hasEarlierFormat } from '../../state/store.ts';
import { StateError } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { hostBootTime } from '../two-nodes/marker-rule.ts';
import type { PartedNode } from '../two-nodes/newer-copies.ts';

const SHARED_STATE = dirname(MARKER_PREFIX);

type NodeContext = Pick<ActContext, 'inventory' | 'state' | 'runtime'>;

export interface BootedNode extends PartedNode {
  /** Which of the cluster's nodes are online. */
  readonly kind: 'minority' | 'majority' | 'pair';
  readonly bootedAt: number;
  readonly isHolding: boolean;
}

/** Null: the rule has nothing to decide on this host. The session may be on the shared state, or on its local record. */
export async function bootedNodeOf(context: NodeContext): Promise<BootedNode | null> {
  const { inventory, state, runtime } = context;
  const [member, peer] = [ownMember(inventory), ownPeer(inventory)];
  const parted = member === null || peer === null ? partedNodeOf(context) : { ...member, absent: [peer] };
  if (parted === null || runtime.localNode === undefined) return null;
  const kind = member !== null ? 'pair' : isMinority() ? 'minority' : 'majority';
  const [bootedAt, isHolding] = [await hostBootTime(runtime), runtime.localNode.isHolding()];
  // A node that has yet to convert the state also asks after its hold, because its peer could repair no newer format.
  const isDue =
    isHolding ||
    (kind === 'minority'
      ? awaitsConversion() || (await awaitsWitness(runtime))
      : mayYetStart(inventory, state.read(), parted, bootedAt));
  return isDue ? { ...parted, kind, bootedAt, isHolding } : null;
}

/** The same, only for a node of a cluster that has quorum without a majority of the nodes. */
export async function heldMinority(context: NodeContext): Promise<BootedNode | null> {
  const own = await bootedNodeOf(context);
  return own?.kind === 'minority' ? own : null;
}

/** Null: this is no node of a cluster with quorum, or no member is absent. */
function partedNodeOf({ state }: NodeContext): PartedNode | null {
  const members = isSharedByNodes(state) ? quorateMembers(SHARED_STATE) : null;
  if (members === null) return null;
  const { node, others, online } = members;
  const absent = others.filter((name) => !online.includes(name));
  const [cluster] =
    Object.entries(state.read().clusters).find(([, { nodes }]) => nodes.some(({ name }) => name === node)) ??
    [];
  return cluster === undefined || absent.length === 0
    ? null
    : { cluster, node, absent: absent.map((name) => ({ cluster, node: name })) };
}

/** Whether a node has been absent since the boot, and a guest of this one has not been healthy since then. */
function mayYetStart(
  { guests }: Inventory,
  { containers, lastSeenOnline }: State,
  own: PartedNode,
  bootedAt: number,
): boolean {
  const isAway = (other: Target): boolean => (lastSeenOnline[nodeKey(other)] ?? 0) < bootedAt;
  return (
    own.absent.some(isAway) &&
    Object.entries(containers).some(
      ([name, { current, lastHealthyAt, stoppedByHand }]) =>
        guests[name]?.mode === 'protect' &&
        current !== null &&
        nodeKey(current) === nodeKey(own) &&
        stoppedByHand === null &&
        (lastHealthyAt ?? 0) < bootedAt,
    )
  );
}

/** Whether this node has quorum without a majority of the nodes. */
export function isMinority(stateDir = SHARED_STATE): boolean {
  const members = quorateMembers(stateDir);
  return members !== null && lacksMajority(members);
}

export function awaitsConversion(): boolean {
  return hasEarlierFormat(SHARED_STATE);
}

/** Whether this is such a node, and neither a witness nor an operator has cleared its boot yet. */
export async function awaitsWitness(runtime: Runtime, stateDir = SHARED_STATE): Promise<boolean> {
  if (runtime.localNode === undefined || !isMinority(stateDir)) return false;
  try {
    const [record, bootedAt] = [openRecord(stateDir, runtime).read(), await hostBootTime(runtime)];
    const { quorum, lowering } = record.ownNode ?? {};
    if (!hasRebooted(record, bootedAt) || isLater(lowering?.at, bootedAt, runtime.clock.now())) return false;
    // Without an earlier boot on record, ProxWarden was installed during this one.
    return quorum !== undefined || runtime.localNode.isHolding() || awaitsConversion();
  } catch (error) {
    // Without its record, the node works from the shared state, and each run reports the damage.
    if (error instanceof StateError) return false;
    throw error;
  }
}

/** Records this boot as one in which the node has had quorum, which ends `awaitsWitness`. */
export async function clearBoot(runtime: Runtime): Promise<void> {
  const [{ node: name, online }, bootedAt] = [readMembership(), await hostBootTime(runtime)];
  await openRecord(SHARED_STATE, runtime).update((record) => {
    record.ownNode = { ...record.ownNode, name, quorum: { bootedAt, online } };
  });
}
