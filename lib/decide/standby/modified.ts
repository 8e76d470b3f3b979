/** Determines whether a standby is unmodified. Only then may ProxWarden delete it automatically. Pure. */

import { guestCommand, type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { ObservedStandby } from '../../model/copies/standby.ts';

// Stored in standbys.json and read back by destroyStandbyCommand. Do not reword them.
const STARTED_REASON = 'somebody has started it';
const PROTECTED_REASON = 'somebody has protected it';

/**
 * The command with which an operator deletes the standby on its node. `kept`: why it is not deleted automatically;
 * `status`: its current status in the cluster, if known.
 */
export function destroyStandbyCommand(
  { vmid, type, kept }: GuestRef & { readonly kept: string | null },
  status?: string,
): string {
  return [
    ...(status === 'running' || kept === STARTED_REASON ? [guestCommand({ vmid, type }, 'stop')] : []),
    ...(kept === PROTECTED_REASON ? [guestCommand({ vmid, type }, 'set', '--protection 0')] : []),
    guestCommand({ vmid, type }, 'destroy'),
  ].join('; ');
}

/** Why only an operator may delete the standby; null: it is unmodified. */
export function standbyModification({
  standby,
  protection,
}: Pick<GuestDetail, 'protection'> & { readonly standby: ObservedStandby }): string | null {
  const { status, startedSinceRestore, onboot, cutOff } = standby;
  if (status === 'running') return STARTED_REASON;
  if (startedSinceRestore === true) return 'it has been started, and its data may have changed';
  if (status !== 'stopped') return 'its node does not report whether it is running';
  if (startedSinceRestore === null) return 'the task log of its node no longer shows whether it was started';
  if (onboot) return 'it has been set to onboot=1';
  if (!cutOff) return 'its network has been connected';
  return protection ? PROTECTED_REASON : null;
}
