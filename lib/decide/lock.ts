/**
 * The gate for guests that a running or interrupted task has locked. They cannot be stopped, backed up or started.
 * Pure.
 */
import { guestLabel, guestCommand } from '../model/cluster/guest-kind.ts';
import { detailOf } from '../model/cluster/guest-lookup.ts';
import type { Gate } from '../model/decision.ts';
import { fail, waitGate, pass } from './gate.ts';
import type { GuestCase } from './decision-input.ts';

/**
 * A backup that takes longer than this while its guest is down may be hung, perhaps on an unresponsive storage, and
 * raises an alert.
 */
const HUNG_BACKUP_MS = 3_600_000;

export function lockGate({
  observation,
  copies: { current },
  record,
  request,
  now,
}: Pick<GuestCase, 'observation' | 'copies' | 'record' | 'request' | 'now'>): Gate | null {
  const view = current === null ? undefined : observation.clusters[current.cluster];
  const lock = current === null ? null : (detailOf(view, current)?.lock ?? null);
  if (current === null || lock === null) return null;
  const { node, vmid } = current;
  const where = `${guestLabel(current)} on ${node}`;
  // Removing this lock would discard the VM's saved memory.
  if (lock === 'suspended')
    return fail(
      'lock',
      `${where} is hibernated, and so can be neither backed up nor stopped`,
      `wake it, on ${node}: \`${guestCommand(current, 'resume')}\``,
    );
  const backup = view?.backupLocks?.find(
    (backupLock) => backupLock.node === node && backupLock.vmid === vmid,
  );
  if (backup?.cut === true)
    return fail(
      'lock',
      `${where} is still locked by a backup that was cut short`,
      `on ${node}, \`${guestCommand(current, 'unlock')}\``,
    );
  // The backup ends before the guest is stopped (act/backup/backup-queue.ts).
  if (backup !== undefined && request !== undefined && request.backup === undefined)
    return pass('lock', `a backup of ${where} is being made, and waited for`);
  if (backup !== undefined) {
    const gate = now - (record.firstFailureAt ?? now) < HUNG_BACKUP_MS ? waitGate : fail;
    return gate('lock', `a backup of ${where} is being made`, 'wait until it is over, or stop its task');
  }
  return fail(
    'lock',
    `${where} is locked (${lock})`,
    `let the task that holds the lock end; if there is none, \`${guestCommand(current, 'unlock')}\` on its node`,
  );
}
