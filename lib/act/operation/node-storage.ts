/** Runs the scripts that work in the directory of a node's own storage. Each throws FailedError and PveError. */

import { SYSTEM_STORAGE } from '../../decide/backups/archive-space.ts';
import type { NodeStorage } from '../../decide/backups/keepers.ts';
import { SYSTEM_STORAGE_PATH, type StorageView } from '../../model/cluster/storage.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { TaskRecord } from '../../model/operation.ts';
import type { PartialBackup, ShellCommand } from '../../model/runtime.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { parseSpace, parseThinPool, type Measured, type ThinPool } from '../../shell/thin-pool.ts';
import { FailedError, messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import type { GuestContext } from './current-copy.ts';
import { resolveNodeAddress, runShellCommand, shellOf } from './shell.ts';
import { quorateApi } from './steps.ts';

type ShellPlace = NonNullable<NonNullable<TaskRecord['space']>['direct']>;

export async function directoryOf(
  { apis, guest, signal }: GuestContext,
  storage: string,
  cluster = guest.cluster,
): Promise<string> {
  const [definition] =
    (await apis.get(cluster)?.inspect.storages({ signal, settings: ['location'], only: storage })) ?? [];
  const location = definition?.location;
  if (location?.path === undefined || location.server !== undefined)
    throw new FailedError(`${storage} is not a directory on a node, or the token cannot see it`, {
      hint: toRun(proxwarden('doctor')),
    });
  return location.directory;
}

export async function runOn(context: GuestContext, node: string, order: ShellCommand): Promise<string> {
  const { apis, guest } = context;
  const api = apis.get(guest.cluster) ?? (await quorateApi(context, guest.cluster));
  const shell = shellOf(context, guest.cluster, 'backup.copy');
  return runShellCommand(context, api, { shell, nodes: [node], what: 'the copying of backups', order });
}

export async function deletePartialBackup(
  context: GuestContext,
  { node, storage }: NodeStorage,
  backup: PartialBackup,
): Promise<void> {
  await runOn(context, node, {
    kind: 'delete-partial-backup',
    directory: await directoryOf(context, storage),
    ...backup,
  });
}

/** The thin pool in which the storage has its volume; null: it has none. */
export async function readThinPool(
  context: GuestContext,
  { node, storage }: NodeStorage,
  storages: readonly StorageView[],
): Promise<ThinPool | null> {
  const onNode = storages.filter((each) => each.node === node);
  const sizeOf = (id: string): unknown => onNode.find((each) => each.storage === id)?.total;
  const isOnSystemDisk = storage === SYSTEM_STORAGE || sizeOf(storage) === (sizeOf(SYSTEM_STORAGE) ?? NaN);
  const isServer = onNode.some((each) => each.storage === storage && each.shared);
  if (isOnSystemDisk || isServer || !onNode.some(({ type }) => type === 'lvmthin')) return null;
  return parseThinPool(
    await runOn(context, node, { kind: 'read-thin-pool', directory: await directoryOf(context, storage) }),
  );
}

/** Measures one file system or pool. The API would wait for every storage of the node, also for a server that is off. */
export async function measureByShell(
  context: GuestContext,
  { cluster, node }: Target,
  { host, directory, pool }: ShellPlace,
): Promise<Measured> {
  const { runtime, signal } = context;
  const order = { kind: 'read-space', directory, pool } as const;
  const reply = await runtime.shell({ shell: shellOf(context, cluster), node, host, order, signal });
  const space = reply.kind === 'ended' ? parseSpace(reply.output) : null;
  if (space !== null) return space;
  throw new FailedError('why' in reply ? reply.why : `${node} reports no size of ${pool ?? directory}`);
}

/**
 * Measures the storage's directory. Null: there is no root shell, or it has failed. The token may not see `local`, but
 * Proxmox VE allows no other path for it.
 */
export async function tryMeasuring(
  context: GuestContext,
  { cluster, node, storage }: Target & NodeStorage,
): Promise<{ readonly at: ShellPlace; readonly status: Measured } | null> {
  const { inventory, guest, reporter, signal } = context;
  if (inventory.clusters[cluster]?.shell == null) return null;
  try {
    const host = await resolveNodeAddress(await quorateApi(context, cluster), node, context);
    const directory =
      storage === SYSTEM_STORAGE ? SYSTEM_STORAGE_PATH : await directoryOf(context, storage, cluster);
    const at = { host, directory };
    return { at, status: await measureByShell(context, { cluster, node }, at) };
  } catch (error) {
    rethrowUnlessStepFailed(error, signal);
    const text = `cannot measure ${storage} in a root shell: ${messageOf(error)}`;
    reporter.report({ kind: 'note', level: 'debug', container: guest.name, text });
    return null;
  }
}
