/**
 * A backup ends with its guest's node, but its journal does not: its process may have failed too, and without quorum no
 * other can end it. Such a backup must not keep the guest from being failed over.
 */

import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Operation } from '../../model/operation.ts';
import { endOperation, phaseOf } from '../../model/phase.ts';
import { sameOwner, thisProcess } from '../../state/lock/owner.ts';
import type { ActContext } from './context.ts';

/** These change nothing about the guest, so they can be ended at any point. */
export function onlyHandlesBackups({ kind }: Operation): boolean {
  return kind === 'backup' || kind === 'prune';
}

/** The guests that stay busy although a node is down, with the ids of their operations. */
export function withoutLostBackups(
  { operations, state }: Pick<ActContext, 'operations' | 'state'>,
  busy: ReadonlyMap<string, string>,
  { clusters }: Observation,
): Map<string, string> {
  const isLost = (op: Operation): boolean => {
    const at = state.read().containers[op.container]?.current;
    const view = clusters[at?.cluster ?? ''];
    if (at == null || view === undefined || isNodeOnline(view, at.node)) return false;
    // The first backup of a new copy belongs to its move, which is resumed as soon as this node of two has quorum.
    const awaitsQuorum = !view.quorate && view.leftAlone?.isHost === true && view.leftAlone.other === at.node;
    return onlyHandlesBackups(op) || (awaitsQuorum && isAfterMove(op));
  };
  const lost = busy.size === 0 ? [] : operations.running().filter(isLost);
  return new Map([...busy].filter(([, id]) => !lost.some((op) => op.id === id)));
}

/** Whether a move has succeeded, and has only its last steps left. */
export function isAfterMove(op: Operation): boolean {
  return op.kind === 'failover' && phaseOf(op) === 'verified';
}

/** Before a failover from a failed node. A process that still runs the backup stops at its next write. */
export function endLostBackup(
  { operations, runtime, reporter }: ActContext,
  guest: string,
  node: string,
): void {
  const self = runtime.runner?.self ?? thisProcess();
  for (const op of operations.running()) {
    // This process ends the one that it has resumed.
    if (op.container !== guest || !onlyHandlesBackups(op) || sameOwner(op.lease, self)) continue;
    operations.seize(op.id, (found) => {
      const ended = { ...found };
      endOperation(ended, 'cancelled', runtime.clock.now());
      return ended;
    });
    const text = `the ${op.kind} ${op.id} is cancelled, because ${node} has failed`;
    reporter.report({ kind: 'note', level: 'info', container: guest, text });
  }
}
