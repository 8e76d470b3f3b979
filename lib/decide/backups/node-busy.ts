/**
 * A node makes one backup at a time, so a container that is to be stopped for its own backup runs on until its turn
 * comes. Pure.
 */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { Gate, Copy, FailoverRequest } from '../../model/decision.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { waitGate, pass } from '../gate.ts';

/** The gate of a move from a living node; null: no other backup comes first. A person's command waits for its turn. */
export function backupBusyGate(
  { dumps = [] }: Pick<ClusterView, 'dumps'>,
  { node, vmid, type }: Copy,
  request: FailoverRequest | undefined,
): Gate | null {
  const other = dumps.find((dump) => dump.node === node);
  if (other === undefined) return null;
  const why = `${runningBackupText(other)}, and a node makes one at a time`;
  return request === undefined
    ? waitGate('busy', why, 'wait until it is over, or stop its task')
    : pass('busy', `${why}: ${guestLabel({ vmid, type })} runs on until it is next`);
}

/** `pve1 is making a backup of guest 110`. */
export function runningBackupText({ node, guest }: NonNullable<ClusterView['dumps']>[number]): string {
  return `${node} is making ${guest === '' ? 'the backups of a job' : `a backup of guest ${guest}`}`;
}
