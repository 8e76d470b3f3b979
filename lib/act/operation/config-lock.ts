/**
 * Waits for the lock on a guest's config file. Every start, stop, shutdown or change holds it. So does Proxmox VE's
 * cleanup after a VM stops, for 30 seconds if the VM is running again by then. A request during that time is refused
 * after ten seconds and has no effect.
 */

import { mayBeBackupLock } from '../../model/cluster/backup-lock.ts';
import { PveError } from '../../util/errors.ts';
import { backupLockWaiter, type LockContext, type LockedGuest } from './guest-lock.ts';

/** A shutdown requested in the web interface may take one minute. */
const LOCK_TIMEOUT_MS = 75_000;
const RETRY_MS = 1_000;

/**
 * Retries `request` for up to 75 s while it is refused because of that lock, then throws its error. Also retries after a
 * running backup has unlocked the guest. Any other error is thrown immediately.
 */
export async function retryWhileConfigLocked<T>(
  context: LockContext,
  guest: LockedGuest,
  request: () => Promise<T>,
): Promise<T> {
  const { clock } = context.runtime;
  const waitForBackup = backupLockWaiter(context, guest);
  let until = clock.now() + LOCK_TIMEOUT_MS;
  for (;;)
    try {
      return await request();
    } catch (error) {
      if (isBackupLockError(error) && (await waitForBackup())) until = clock.now() + LOCK_TIMEOUT_MS;
      else if (!isConfigLockError(error) || clock.now() >= until) throw error;
      await clock.sleep(RETRY_MS, context.signal);
    }
}

function isBackupLockError(error: unknown): boolean {
  return (
    error instanceof PveError &&
    error.outcome === 'refused' &&
    mayBeBackupLock(/is locked \(([\w-]+)\)/.exec(error.message)?.[1])
  );
}

function isConfigLockError(error: unknown): boolean {
  return (
    error instanceof PveError &&
    error.outcome === 'refused' &&
    /can't lock file '[^']*\/(?:lock-\d+\.conf|pve-config-\d+\.lock)'/.test(error.message)
  );
}
