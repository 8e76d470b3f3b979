/** Finds, records and releases a guest's kept archives (model/copies/kept-archive.ts). */

import { archiveOf, storageOf } from '../../model/cluster/volid.ts';
import { isKeptArchiveOf, recordedArchives } from '../../model/copies/kept-archive.ts';
import type { Copy } from '../../model/decision.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { listBackupsViaNodes } from '../../observe/backups/backups.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { setProtection } from '../operation/read-back.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

export interface KeptArchive {
  readonly volid: string;
  /** A node that can access the archive. */
  readonly node: string;
  readonly size: number;
}

/**
 * Lists the guest's kept archives that are still protected, and corrects the record for the storages that it could
 * read. An archive whose notes an operator has replaced is known from the record. `nodesOf`: the nodes that
 * can list a storage. Throws PveError.
 */
export async function findKeptArchives(
  context: ActContext,
  guest: ProtectedGuest,
  nodesOf: (storage: string) => readonly string[],
): Promise<KeptArchive[]> {
  const api = context.apis.get(guest.cluster);
  if (api === undefined) return [];
  const recorded = recordedArchives(context.state.read(), guest.name);
  const found: KeptArchive[] = [];
  const gone: string[] = [];
  for (const storage of new Set([...backupStoragesIn(guest, guest.cluster), ...recorded.map(storageOf)])) {
    const nodes = nodesOf(storage);
    if (nodes.length === 0) continue;
    const { node, listed } = await listBackupsViaNodes(api, nodes, storage, context.signal, {
      patient: true,
    });
    const kept = listed.filter(
      (each) => each.protected && (isKeptArchiveOf(each.notes, guest) || recorded.includes(each.volid)),
    );
    const volids = kept.map(({ volid }) => volid);
    found.push(...kept.map(({ volid, size }) => ({ volid, node, size })));
    gone.push(...recorded.filter((volid) => storageOf(volid) === storage && !volids.includes(volid)));
  }
  const added = found.map(({ volid }) => volid).filter((volid) => !recorded.includes(volid));
  if (added.length + gone.length > 0)
    await updateRecord(context, guest, (before) => [
      ...before.filter((volid) => !gone.includes(volid)),
      ...added,
    ]);
  return found;
}

/** Whether archives are recorded, or the guest has failed back: the state may have been lost since. */
export function mayHaveKeptArchives(state: State, { name, vmid }: ProtectedGuest): boolean {
  const current = state.containers[name]?.current;
  const hasReturned = current != null && current.epoch > 0 && current.vmid === vmid;
  return hasReturned || recordedArchives(state, name).length > 0;
}

/** Corrects the record, because the state may have been lost, or an archive deleted. */
export async function refreshKeptArchives(
  context: ActContext,
  guest: ProtectedGuest,
  current: Copy,
): Promise<void> {
  if (!mayHaveKeptArchives(context.state.read(), guest)) return;
  try {
    await findKeptArchives(context, guest, () => [current.node]);
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    const text = `cannot list the kept archives: ${messageOf(error)}`;
    context.reporter.report({ kind: 'note', level: 'debug', container: guest.name, text });
  }
}

export function recordKeptArchive(context: OperationContext, volid: string): Promise<void> {
  return updateRecord(context, context.guest, (before) => [...before, volid]);
}

/** Removes the protection. The archive stays until the storage's retention or an operator deletes it. Idempotent. */
export async function releaseKeptArchive(
  context: OperationContext,
  node: string,
  volid: string,
): Promise<string> {
  const { guest } = context;
  const api = await quorateApi(context, guest.cluster);
  await setProtection(context, api, { node, storage: storageOf(volid), volid }, false);
  await updateRecord(context, guest, (before) => before.filter((other) => other !== volid));
  return `${volid} is no longer protected`;
}

async function updateRecord(
  { state, runtime }: ActContext,
  { name }: ProtectedGuest,
  change: (before: readonly string[]) => readonly string[],
): Promise<void> {
  await state.update((s) => {
    const volids = [...new Set(change(recordedArchives(s, name)))].toSorted();
    s.keptArchives[name] = volids;
    for (const volid of volids) s.replacedOriginals[archiveOf(volid)] ??= runtime.clock.now();
  });
}
