/**
 * Waits for the lock of a guest's config file. Every start, stop, shutdown or change holds it, and so does Proxmox VE's own
 * cleanup after the stop of a virtual machine, for half a minute if that runs again by then. A request during that time is
 * refused after ten seconds, and nothing has been done.
 */
import { PveError } from '../../util/errors.ts';
import type { ActContext } from './context.ts';

/** A shutdown that somebody asks for in the web interface has a minute. */
const LOCK_TIMEOUT_MS = 75_000;
const RETRY_MS = 1_000;

/**
 * Repeats `ask` while it is refused because of that lock, for up to 75 s. Then it throws the error of `ask`, as it does at once
 * for any other error.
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
