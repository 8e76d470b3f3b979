/**
 * Waits for the lock on a guest's config file. Every start, stop, shutdown or change holds it. So does Proxmox VE's
 * cleanup after a VM stops, for 30 seconds if the VM is running again by then. A request during that time is refused
 * after ten seconds and has no effect.
 */
import { PveError } from '../../util/errors.ts';
import type { ActContext } from './context.ts';

/** A shutdown requested in the web interface may take one minute. */
const LOCK_TIMEOUT_MS = 75_000;
const RETRY_MS = 1_000;

/**
 * Retries `request` for up to 75 s while it is refused because of that lock, then throws its error. Any other error is
 * thrown immediately.
 */
export async function retryWhileConfigLocked<T>(
  { runtime, signal }: Pick<ActContext, 'runtime' | 'signal'>,
  request: () => Promise<T>,
): Promise<T> {
  const { clock } = runtime;
  const until = clock.now() + LOCK_TIMEOUT_MS;
  for (;;)
    try {
      return await request();
    } catch (error) {
      if (!isConfigLockError(error) || clock.now() >= until) throw error;
      await clock.sleep(RETRY_MS, signal);
    }
}

function isConfigLockError(error: unknown): boolean {
  return (
    error instanceof PveError &&
    error.outcome === 'refused' &&
    /can't lock file '[^']*\/(?:lock-\d+\.conf|pve-config-\d+\.lock)'/.test(error.message)
  );
}
