/**
 * The gate for guests that a running or interrupted task has locked, and for paused VMs. They cannot be stopped, backed up or started.
 * Pure.
 */

import { unlockAdvice } from '../../model/cluster/backup-lock.ts';
import { volumeBytes } from '../../model/cluster/guest-config.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { Gate } from '../../model/decision.ts';
import { guestStep, onNode } from '../../model/steps/steps.ts';
import { limitForSize } from '../../model/task-limit.ts';
import { advice, joinAdvice, type Advice } from '../../util/advice.ts';
import { HOUR_MS } from '../../util/units.ts';
import { isEmptiedVm } from '../copies/half-restored.ts';
import { goBackAdvice } from '../copies/unsettled.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail, waitGate, pass } from '../gate.ts';
import { mayHaveMovedAway, movedAwayAdvice, runningMigration } from '../health/migration.ts';

/**
 * A backup that takes longer than this while its guest is down may be hung, perhaps on an unresponsive storage, and
 * raises an alert. A large guest gets longer.
 */
const HUNG_BACKUP_MS = HOUR_MS;

export function lockGate({
  guest,
  observation,
  copies: { current, superseded },
  record,
  request,
  now,
}: Pick<GuestCase, 'guest' | 'observation' | 'copies' | 'record' | 'request' | 'now'>): Gate | null {
  if (current === null) return null;
  const view = observation.clusters[current.cluster];
  const detail = detailOf(view, current);
  const { node, vmid } = current;
  const where = `${guestLabel(current)} on ${node}`;
  // The restore of a VM sets no lock. A failover from a named backup needs nothing of the VM.
  if (isEmptiedVm(detail) && request?.backup === undefined)
    return fail(
      'lock',
      `${where} has no disks, so it is being restored or its restore has failed`,
      joinAdvice(
        [
          'wait for the restore; if it has failed, restore another backup over the VM',
          ...goBackAdvice({ guest, observation, record }, superseded),
        ],
        ', or ',
      ),
    );
  // A stop would discard the VM's memory, and Proxmox VE refuses to shut it down.
  if (detail?.isPaused === true)
    return fail(
      'lock',
      `${where} is paused or asleep, so ProxWarden leaves it alone`,
      advice`run ${onNode(node, guestStep(current, 'resume'))}`,
    );
  if (detail?.lock == null) return null;
  const { lock } = detail;
  // Removing this lock would discard the VM's saved memory.
  if (lock === 'suspended')
    return fail(
      'lock',
      `${where} is hibernated, so it cannot be backed up or stopped`,
      advice`unless another guest has replaced it, run ${onNode(node, guestStep(current, 'resume'))}`,
    );
  const migration = runningMigration(observation, current);
  if (migration !== null) return fail('lock', migration.text, migration.next);
  const backup = view?.backupLocks?.find(
    (backupLock) => backupLock.node === node && backupLock.vmid === vmid,
  );
  if (backup?.cut === true)
    return fail(
      'lock',
      `${where} is still locked by an interrupted backup`,
      unlockAdvice(current, detail.status),
    );
  // The backup ends before the guest is stopped (act/backup/backup-queue.ts).
  if (backup !== undefined && request !== undefined && request.backup === undefined)
    return pass('lock', `a backup of ${where} is running; the failover waits for it`);
  if (backup !== undefined) {
    const hungMs = limitForSize(HUNG_BACKUP_MS, volumeBytes(detail.config));
    const gate = now - (record.firstFailureAt ?? now) < hungMs ? waitGate : fail;
    return gate('lock', `a backup of ${where} is running`, 'wait for the backup to finish, or stop its task');
  }
  return fail('lock', `${where} is locked (${lock})`, foreignLockAdvice(guest.name, detail));
}

function foreignLockAdvice(name: string, detail: GuestDetail): Advice {
  const wait = advice`wait for the task that holds the lock; if there is none, run ${onNode(detail.node, guestStep(detail, 'unlock'))}`;
  return mayHaveMovedAway(detail) ? advice`${movedAwayAdvice(name)}. Otherwise ${wait}` : wait;
}
