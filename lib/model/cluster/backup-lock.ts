/** The locks and the snapshot that a backup puts on a guest. */

import { advice, joinAdvice, type Advice, type Step } from '../../util/advice.ts';
import { forNode, guestStep, onNode, shellStep } from '../steps/steps.ts';
import { type GuestRef } from './guest-kind.ts';

/** The temporary snapshot of a container's backup in snapshot mode. Proxmox VE reserves the name for containers. */
export const BACKUP_SNAPSHOT = 'vzdump';

export interface Snapshot {
  readonly name: string;
  /** The snapshot is being created or removed, or that action was interrupted. */
  readonly isUnfinished: boolean;
  /** When it was taken, by its node's clock; undefined: not reported. */
  readonly at?: number | undefined;
}

/** Whether a backup may have set this lock. A backup in snapshot mode sets all three in turn. */
export function mayBeBackupLock(lock: string | null | undefined): boolean {
  return lock === 'backup' || lock === 'snapshot' || lock === 'snapshot-delete';
}

/** The lock for which Proxmox VE has refused a task, by the task's error; undefined: it failed for another reason. */
export function refusingLockOf(error: string | undefined): string | undefined {
  return /is locked \(([\w-]+)\)/.exec(error ?? '')?.[1];
}

/** Whether a container's snapshot lock is for the backup's snapshot, and not for one that a user has requested. */
export function isLockedForBackup(snapshots: readonly Snapshot[]): boolean {
  return (
    snapshots.some(({ name }) => name === BACKUP_SNAPSHOT) &&
    snapshots.every(({ name, isUnfinished }) => name === BACKUP_SNAPSHOT || !isUnfinished)
  );
}

/** Thaws a container, and is harmless if it is not frozen. Neither `pct unlock` nor `lxc-unfreeze` ends a backup's freeze. */
export function thawStep(vmid: number): Step {
  return shellStep(`perl -MPVE::LXC -e 'PVE::LXC::thaw(${vmid})'`, 'none');
}

/** What root runs after an interrupted backup. A container that it has left frozen still has the status `running`. */
export function unlockSteps(guest: GuestRef, status: string | null | undefined): Step[] {
  const mayBeFrozen = guest.type !== 'qemu' && status === 'running';
  return [...(mayBeFrozen ? [thawStep(guest.vmid)] : []), guestStep(guest, 'unlock')];
}

export function unlockAdvice(
  guest: GuestRef & { readonly node: string },
  status: string | null | undefined,
): Advice {
  const thaw = unlockSteps(guest, status)
    .slice(0, -1)
    .map((step) => forNode(guest.node, step));
  return advice`run ${joinAdvice([...thaw, onNode(guest.node, guestStep(guest, 'unlock'))], ' to thaw it, then ')}`;
}
