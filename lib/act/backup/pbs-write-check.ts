/**
 * Checks that a Proxmox Backup Server accepts backups before a guest is stopped for one. It may refuse them while its
 * storage appears active: in maintenance mode, for a read-only user, or for a group with another owner.
 */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { isAtLeast } from '../../model/cluster/node-version.ts';
import type { Copy } from '../../model/decision.ts';
import { BlockedError, messageOf, orUnknown, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

/**
 * Rewrites the notes of the guest's newest backup unchanged, which requires the same privileges as a new backup.
 * Returns false (inconclusive) if the guest has no backup there. Throws BlockedError if the server refuses, or the
 * storage's type cannot be read. Other types are not checked.
 */
export async function pbsAcceptsBackups(
  context: OperationContext,
  { cluster, node, vmid, type }: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>,
  storage: string,
): Promise<boolean> {
  const { op, operations, signal } = context;
  const api = await quorateApi(context, cluster);
  let objection = 'may reject its backup';
  try {
    if (!(await isPbsStorage(context, cluster, storage))) return true;
    objection = 'would reject its backup';
    const listed = await api.backups(node, storage, { vmid, signal });
    const [newest] = listed.filter((b) => b.unfinished === null).toSorted((a, b) => b.at - a.at);
    if (newest === undefined) return false;
    const notes = await api.inspect.backupNotes(node, newest.volid, { signal });
    operations.assertLease(op);
    await api.noteBackup(node, newest.volid, notes, { signal });
    return true;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    throw new BlockedError(
      `${guestLabel({ vmid, type })} on ${node} was not stopped because ${storage} ${objection}: ${messageOf(error)}`,
      { hint: error.hint, cause: error },
    );
  }
}

/** The first version with that mode. Earlier ones reject its parameter. */
const METADATA_MODE_SINCE = '8.2.4';

/** Whether the node's /etc/vzdump.conf can make this backup use metadata mode. Throws PveError. */
export async function mayUseMetadataMode(
  context: OperationContext,
  { cluster, node, type }: Pick<Copy, 'cluster' | 'node' | 'type'>,
  storage: string,
): Promise<boolean> {
  const { apis, signal } = context;
  if (type === 'qemu') return false;
  // Other storages ignore the mode, so an unknown type counts as a backup server.
  if ((await orUnknown(isPbsStorage(context, cluster, storage), signal)) === false) return false;
  const version = await apis.get(cluster)?.inspect.nodeVersion(node, { signal });
  return isAtLeast(version, METADATA_MODE_SINCE);
}

/** Throws PveError. */
async function isPbsStorage(
  { apis, signal }: OperationContext,
  cluster: string,
  id: string,
): Promise<boolean> {
  const all = (await apis.get(cluster)?.inspect.storages({ signal, settings: [], only: id })) ?? [];
  return all.some(({ storage, type }) => storage === id && type === 'pbs');
}
