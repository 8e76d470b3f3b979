/**
 * A node runs one backup at a time, so a guest that must be stopped for its backup keeps running until its turn. Pure.
 */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { Gate, Copy, FailoverRequest } from '../../model/decision.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { waitGate, pass } from '../gate.ts';

/** The gate for a move from an online node; null: no other backup is running. A manual command waits for its turn. */
export function backupBusyGate(
  { dumps = [] }: Pick<ClusterView, 'dumps'>,
  { node, vmid, type }: Copy,
  request: FailoverRequest | undefined,
): Gate | null {
  const other = dumps.find((dump) => dump.node === node);
  if (other === undefined) return null;
  const why = `${runningBackupText(other)}, and a node runs only one backup at a time`;
  return request === undefined
    ? waitGate('busy', why, 'wait for the backup to finish, or stop its task')
    : pass('busy', `${why}; ${guestLabel({ vmid, type })} keeps running until its backup can start`);
}

/** `pve1 is running a backup of guest 110`. */
export function runningBackupText({ node, guest }: NonNullable<ClusterView['dumps']>[number]): string {
  return `${node} is running ${guest === '' ? 'a backup job' : `a backup of guest ${guest}`}`;
}
