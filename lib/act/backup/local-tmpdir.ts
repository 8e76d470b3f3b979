/**
 * Keeps a container's ACLs and file capabilities in a backup to NFS. Suspend mode first copies its files to the backup's
 * storage, and drops both on NFS. Only root may choose another place, so the root shell starts such a backup.
 */

import { SYSTEM_STORAGE } from '../../decide/backups/archive-space.ts';
import { accountOf, floorFor, spareFor } from '../../decide/space/account.ts';
import { GROWTH_FACTOR } from '../../decide/space/archive-size.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { Copy } from '../../model/decision.ts';
import type { PveApi } from '../../pve/api.ts';
import { vzdumpCall } from '../../pve/calls.ts';
import type { VzdumpRequest } from '../../pve/requests.ts';
import { PveError } from '../../util/errors.ts';
import { sum } from '../../util/lists.ts';
import type { GuestContext } from '../operation/current-copy.ts';
import { tryMeasuring } from '../operation/node-storage.ts';
import { findRootTask } from '../operation/root-task.ts';
import { runShellCommand, shellOf } from '../operation/shell.ts';

type Place = Pick<Copy, 'cluster' | 'node' | 'vmid'>;

export interface LocalTmpdir {
  readonly directory: string;
  /** The backup is stopped if less than this is free there. */
  readonly floorBytes: number;
}

/**
 * Null: there is no root shell, the container's data would take the reserve of the system disk, or that disk stores no
 * ACLs, which would fail the backup. Throws PveError.
 */
export async function findLocalTmpdir(
  context: GuestContext,
  api: PveApi,
  { cluster, node, vmid }: Place,
): Promise<LocalTmpdir | null> {
  const { signal } = context;
  const system = await tryMeasuring(context, { cluster, node, storage: SYSTEM_STORAGE });
  if (system === null || system.status.lacksAcls === true) return null;
  const [{ guests }, { config }] = await Promise.all([
    api.resources({ signal }),
    api.guestDetail(node, vmid, { signal }),
  ]);
  const used = guests.find((guest) => guest.vmid === vmid)?.diskUsed;
  // Proxmox VE reports the use of the root disk only.
  const sizes = config.mounts
    .filter(({ kind, backup }) => kind === 'volume' && backup)
    .map(({ key, bytes }) => (key === 'rootfs' && used != null ? used * GROWTH_FACTOR : (bytes ?? Infinity)));
  const account = accountOf(system.status);
  return spareFor(account, 'backup') < sum(sizes)
    ? null
    : { directory: system.at.directory, floorBytes: floorFor(account, 'backup') };
}

/** Like `PveApi.vzdump`. `before`: the tasks that already existed. */
export async function vzdumpByShell(
  context: GuestContext,
  api: PveApi,
  { cluster, node, vmid, before }: Place & { readonly before: readonly string[] },
  request: VzdumpRequest,
  tmpdir: LocalTmpdir,
): Promise<string> {
  const { vmid: _vmid, ...options } = vzdumpCall(node, request).params ?? {};
  const args = Object.entries(options).flatMap(([key, value]) => [
    `--${key}`,
    String(typeof value === 'boolean' ? Number(value) : value),
  ]);
  const what = `vzdump of ${guestLabel({ vmid })} on ${node}`;
  const order = { kind: 'vzdump', vmid, args, ...tmpdir } as const;
  await runShellCommand(context, api, { shell: shellOf(context, cluster), nodes: [node], what, order });
  const upid = await findRootTask(context, api, { node, vmid, type: 'vzdump', before });
  if (upid !== undefined) return upid;
  throw new PveError(`${what} was started, but the node lists no task for it`, { outcome: 'unknown' });
}
