/** Finds out whether this host is a node whose boot hold asks for missed failovers (model/cluster/boot-hold.ts). */

import { dirname } from 'node:path';
import { hasRebooted } from '../../decide/two-nodes/lone-node.ts';
import { MARKER_PREFIX } from '../../model/cluster/boot-hold.ts';
import type { Runtime } from '../../model/runtime.ts';
import { readMembership } from '../../state/directory/members.ts';
import { isSharedByNodes, openRecord } from '../../state/on-nodes/local-record.ts';
import { lacksMajority, quorateMembers, type Members } from '../../state/on-nodes/lone-record.ts';
import { hasEarlierFormat } from '../../state/store.ts';
import { StateError } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { hostBootTime } from '../two-nodes/marker-rule.ts';
import type { Minority } from '../two-nodes/newer-copies.ts';

const SHARED_STATE = dirname(MARKER_PREFIX);

/**
 * Null: this is no node of a cluster whose hold needs an answer. A node that has yet to convert the state also asks
 * after its hold has ended, because its peer could repair no newer format.
 */
function askingMembers(stateDir: string, { localNode }: Runtime): Members | null {
  const members = localNode === undefined ? null : quorateMembers(stateDir);
  if (members === null || !lacksMajority(members)) return null;
  return localNode?.isHolding() === true || awaitsConversion() ? members : null;
}

export function awaitsConversion(): boolean {
  return hasEarlierFormat(SHARED_STATE);
}

/** Null: this host is no such node. The session may be on the shared state, or on its local record. */
export function heldMinority({ state, runtime }: Pick<ActContext, 'state' | 'runtime'>): Minority | null {
  const members = isSharedByNodes(state) ? askingMembers(SHARED_STATE, runtime) : null;
  if (members === null) return null;
  const { node, others, online } = members;
  const [cluster] =
    Object.entries(state.read().clusters).find(([, { nodes }]) => nodes.some(({ name }) => name === node)) ??
    [];
  return cluster === undefined
    ? null
    : { cluster, node, absent: others.filter((name) => !online.includes(name)) };
}

/** Whether this is such a node, and neither a witness nor an operator has cleared its boot yet. */
export async function awaitsWitness(runtime: Runtime, stateDir = SHARED_STATE): Promise<boolean> {
  if (askingMembers(stateDir, runtime) === null) return false;
  try {
    return hasRebooted(openRecord(stateDir, runtime).read(), await hostBootTime(runtime));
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
