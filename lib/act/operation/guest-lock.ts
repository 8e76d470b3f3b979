/** Waits for a backup that has locked a guest. A frequent job may do that between any two steps of an operation. */

import { mayBeBackupLock } from '../../model/cluster/backup-lock.ts';
import { volumeBytes } from '../../model/cluster/guest-config.ts';
import { guestLabel, type GuestKind } from '../../model/cluster/guest-kind.ts';
import type { Operation } from '../../model/operation.ts';
import { limitForSize } from '../../model/task-limit.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import type { ActContext } from './context.ts';

const POLL_INTERVAL_MS = 2_000;
/** A failover gains nothing by giving up, because its rollback needs the lock too. A large guest gets longer. */
const FAILOVER_WAIT_MS = 30 * MINUTE_MS;
const WAIT_MS = 3 * MINUTE_MS;

export type LockContext = ActContext & { readonly op?: Operation };

export interface LockedGuest {
  readonly cluster: string;
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
}

/**
 * Returns a function that waits until the guest is unlocked. It resolves to false if no running backup explains the
 * lock, if that cannot be read, or if the time is up. All of its calls share one time limit.
 */
export function backupLockWaiter(context: LockContext, guest: LockedGuest): () => Promise<boolean> {
  const { apis, op, reporter, runtime, signal } = context;
  const { cluster, node, vmid } = guest;
  let limitMs = op?.kind === 'failover' ? FAILOVER_WAIT_MS : WAIT_MS;
  let since: number | undefined;
  let isReported = false;
  const wait = async (): Promise<boolean> => {
    const api = apis.get(cluster);
    if (api === undefined) return false;
    since ??= runtime.clock.now();
    while (runtime.clock.now() < since + limitMs) {
      // In this order, a backup that ends between the two reads is not mistaken for an interrupted one.
      const running = await api.runningTasks(node, 'vzdump', { signal });
      const { lock, config } = await api.guestDetail(node, vmid, { signal });
      if (lock === null) return true;
      if (running.length === 0 || !mayBeBackupLock(lock)) return false;
      if (op?.kind === 'failover') limitMs = limitForSize(FAILOVER_WAIT_MS, volumeBytes(config));
      const text = `a running backup has locked ${guestLabel(guest)}; waiting up to ${formatDuration(limitMs)}`;
      if (!isReported)
        reporter.report({ kind: 'note', level: 'info', container: op?.container ?? null, text });
      isReported = true;
      await waitingFor(`the running backup on ${node}`, runtime.clock.sleep(POLL_INTERVAL_MS, signal));
    }
    return false;
  };
  return () =>
    wait().catch((error: unknown) => {
      // The guest then still counts as locked.
      rethrowUnlessRequestFailed(error, signal);
      return false;
    });
}
