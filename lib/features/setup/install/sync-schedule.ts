/** Plans and removes the schedule of `sync`, which is separate from the polls. */

import { rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { findClone, readSyncRecord, syncPath } from '../../../inventory/read/clone.ts';
import { isSharedInventory, localPartOf } from '../../../inventory/read/shared-inventory.ts';
import { SERVICE_FILES } from '../../../system/service-paths.ts';
import { InputError, trySyscall } from '../../../util/errors.ts';
import { readRegularText } from '../../../util/read-file.ts';
import { shellWord } from '../../../util/text.ts';
import { requireClone } from '../../sync/observe/history.ts';
import { remoteOf } from './git.ts';
import { managedFileStatus, removeManagedFile } from './managed-files.ts';
import { uncheckedShell, checkedShell, type CommandEnv } from './run.ts';
import { SYNC_FILES, type SchedulerKind, type ServiceConfig, type SyncConfig } from './service-files.ts';
import { unreadableFor, userName } from './users.ts';

export const SYNC_TIMER = SYNC_FILES.systemd[1];

export function pushWarning({ url, branch }: NonNullable<ReturnType<typeof remoteOf>>): string {
  return `whoever can push to the branch ${branch} of ${url} gets the service's privileges, including its API tokens`;
}

/** The inventory whose sync is scheduled in `dir`. */
export function scheduledInventory(dir: string, kind: SchedulerKind): string | undefined {
  const text = trySyscall(() => readRegularText(join(dir, SYNC_FILES[kind][0])));
  return /^# Inventory: (.*)/m.exec(text ?? '')?.[1];
}

/** Rejects with InputError. */
export async function planSync(
  runtime: CommandEnv,
  inventory: string,
  dir: string,
  kind: SchedulerKind,
): Promise<SyncConfig & { readonly warning: string }> {
  const clone = requireClone(localPartOf(inventory));
  const remote = remoteOf(clone);
  if (remote === null)
    throw new InputError(`the clone ${clone} has no remote, or is not on a branch`, {
      hint: 'in that directory, run `git remote add origin URL` and `git push -u origin HEAD`',
    });
  const { uid } = statSync(join(clone, '.git'));
  const owner = await userName(runtime, uid);
  const hint = `run \`chown -R root: ${shellWord(clone)}\``;
  if (owner === null)
    throw new InputError(`the clone ${clone} belongs to user ${uid}, who does not exist on this host`, {
      hint,
    });
  if (uid !== 0 && isSharedInventory(inventory))
    throw new InputError(`only root can update ${inventory}, but the clone belongs to ${owner}`, { hint });
  return { clone, owner, service: resolve(dir, SERVICE_FILES[kind][0]), warning: pushWarning(remote) };
}

/** The owner runs the program, and the service reads what it leaves in `.git`. Rejects with InputError. */
export async function assertSyncAccess(
  runtime: CommandEnv,
  job: ServiceConfig,
  { clone, owner }: SyncConfig,
): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  for (const [user, paths] of [
    [owner, [job.node, job.program]],
    [job.user, [join(clone, '.git')]],
  ] as const) {
    const [path] = await unreadableFor(runtime, user, paths);
    if (path !== undefined)
      throw new InputError(`the user ${user} cannot read ${path}, which sync requires`, {
        hint: `run \`chmod o+rx ${shellWord(path)}\`, and check that ${user} can enter all parent directories`,
      });
  }
}

/** Runs the first sync without this shell's SSH agent and variables, as the schedule will. Returns warnings. */
export async function trySync(
  { node, program, inventory }: ServiceConfig,
  { service }: SyncConfig,
): Promise<string[]> {
  const { failure, stderr } = await uncheckedShell({
    env: {},
  })`${node} ${program} sync --inventory ${inventory} --service ${service}`;
  if (failure === null) return [];
  return [
    `the first sync failed, and is repeated every minute: ${stderr.replace(/^proxwarden: /, '') || failure}`,
  ];
}

/** The names of the schedule's files. Throws BlockedError if one was edited. */
export function installedSyncFiles(dir: string, kind: SchedulerKind): string[] {
  return SYNC_FILES[kind].filter((name) => managedFileStatus(dir, { name, text: '' }) !== 'missing');
}

/** `isLive`: systemd runs these units. */
export async function removeSync(
  runtime: CommandEnv,
  dir: string,
  kind: SchedulerKind,
  isLive: boolean,
): Promise<void> {
  const names = installedSyncFiles(dir, kind);
  const inventory = scheduledInventory(dir, kind);
  const hasTimer = isLive && names.includes(SYNC_TIMER);
  const $ = checkedShell(runtime);
  if (hasTimer) await $`systemctl disable --now ${SYNC_TIMER}`;
  for (const name of names) removeManagedFile(dir, { name });
  if (hasTimer) await $`systemctl daemon-reload`;
  const clone = inventory === undefined ? null : findClone(localPartOf(inventory));
  // The recorded commit would become outdated. An unfinished fast-forward still needs its record.
  if (clone !== null && readSyncRecord(clone)?.applying === null) rmSync(syncPath(clone, 'sync.json'));
}
