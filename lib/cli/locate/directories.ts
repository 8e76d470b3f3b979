/** Locates the inventory and state directories. */

import { realpathSync, existsSync, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isInventoryFile, isSingleFile } from '../../inventory/read/files.ts';
import {
  hasSharedInventory,
  INCOMPLETE_MARK,
  isSharedInventory,
  NODE_INVENTORY,
} from '../../inventory/read/shared-inventory.ts';
import { inventoryWriters } from '../../inventory/read/writers.ts';
import { installedDirs } from '../../system/service-paths.ts';
import { ALL_NODES_DIRS } from '../../system/shared-files.ts';
import { fileExists } from '../../util/cluster-files.ts';
import { realPath } from '../../util/directory.ts';
import { InputError, trySyscall } from '../../util/errors.ts';
import { shellWord } from '../../util/text.ts';
import type { LogLevel } from '../arguments/options.ts';
import type { Invocation } from '../command.ts';
import { findLabDir } from './lab-directory.ts';

export interface CommonArgs {
  readonly inventory?: string | undefined;
  readonly state?: string | undefined;
  readonly json: boolean;
  readonly logLevel: LogLevel;
  readonly dryRun?: boolean | undefined;
}

/** The default locations, used by the Debian package and the setup guide. */
export const SYSTEM_DIRS = { inventory: '/etc/proxwarden/inventory', state: '/var/lib/proxwarden/state' };

export type DirectoryPair = typeof SYSTEM_DIRS;

/** The inventory's directory or single file: from the flags or environment, else `./inventory`, else the system's. */
export function inventoryPath(
  args: Pick<CommonArgs, 'inventory'>,
  invocation: Invocation,
  system?: DirectoryPair,
): string {
  const { runtime, cwd } = invocation;
  const named = args.inventory ?? runtime.env['PROXWARDEN_INVENTORY'];
  const path =
    named === undefined
      ? (systemDirs(args, invocation, system)?.inventory ?? foundInventory(invocation, system))
      : resolve(cwd, named);
  if (!isSingleFile(path)) return path;
  const dir = dirname(path);
  // These inventories have a state, in which the guests of their other files would count as removed.
  const isInUse =
    isSharedInventory(dir) ||
    findLabDir(dir) !== null ||
    [(system ?? installedDirs() ?? SYSTEM_DIRS).inventory, resolve(cwd, 'inventory')].some((known) =>
      isSameDir(dir, known),
    );
  return isInUse || trySyscall(() => readdirSync(dir).filter(isInventoryFile).length) === 1 ? dir : path;
}

/** `./inventory`. An inventory runs programs, so this throws InputError if root could be given another user's. */
function foundInventory({ runtime: { env }, cwd, runAs }: Invocation, system?: DirectoryPair): string {
  const dir = resolve(cwd, 'inventory');
  const caller = { uid: Number(env['SUDO_UID']), gid: Number(env['SUDO_GID']) };
  if (runAs === undefined || inventoryWriters(dir, caller).length === 0) return dir;
  // A link to the installed inventory does not count, since its owner could redirect it.
  if (dir === realPath((system ?? installedDirs() ?? SYSTEM_DIRS).inventory)) return dir;
  throw new InputError(
    `${dir} was not used, because another user can write to it, and its programs would run as root`,
    {
      hint: `run the command in another directory; if you trust that inventory, add --inventory ${shellWord(dir)}`,
    },
  );
}

/** `inventoryPath` for commands that work on the whole directory. Throws InputError for one file among several. */
export function inventoryDir(...given: Parameters<typeof inventoryPath>): string {
  const path = inventoryPath(...given);
  if (!isSingleFile(path)) return path;
  throw new InputError(`this command uses all YAML files in a directory, and ${path} is one of several`, {
    hint: `move it to a separate directory, or use all of them with --inventory ${shellWord(dirname(path))}`,
  });
}

/** Whether a command finds this inventory without a flag. */
export function isDefaultInventory(dir: string, invocation: Invocation): boolean {
  try {
    return inventoryPath({}, invocation) === dir;
  } catch (error) {
    if (error instanceof InputError) return false;
    throw error;
  }
}

/** The state directory: from the flags or environment, else the one that belongs to the inventory. */
export function stateDir(args: CommonArgs, invocation: Invocation, system?: DirectoryPair): string {
  const { runtime, cwd } = invocation;
  const explicit = args.state ?? runtime.env['PROXWARDEN_STATE'];
  if (explicit !== undefined) return resolve(cwd, explicit);
  return pairedStateDir(args, invocation, system) ?? join(cwd, 'state');
}

export function isStateNamed(args: CommonArgs, { runtime }: Invocation): boolean {
  return (args.state ?? runtime.env['PROXWARDEN_STATE']) !== undefined;
}

/** Whether only the working directory selects the state. */
export function isStateGuessed(args: CommonArgs, invocation: Invocation): boolean {
  return !isStateNamed(args, invocation) && pairedStateDir(args, invocation) === null;
}

/** The state of a service's or a lab's inventory; null for any other. */
export function pairedStateDir(
  args: CommonArgs,
  invocation: Invocation,
  system?: DirectoryPair,
): string | null {
  const dirs = systemDirs(args, invocation, system);
  if (dirs !== null) return dirs.state;
  const inventory = inventoryPath(args, invocation, system);
  if (isSharedInventory(inventory)) return ALL_NODES_DIRS.state;
  const service = system ?? installedDirs();
  if (service !== null && isSameDir(inventory, service.inventory)) return service.state;
  // The lab's inventory has its state beside it, so that the lab never mixes with a real installation.
  const lab = findLabDir(inventory);
  return lab === null ? null : join(lab, 'state');
}

export function isSameDir(a: string, b: string): boolean {
  return a === b || (existsSync(a) && existsSync(b) && realpathSync(a) === realpathSync(b));
}

/** The directories in the parsed command line of any command. */
export function directoryArgs(flags: Readonly<Record<string, unknown>>): CommonArgs {
  const [inventory, state] = [flags['inventory'], flags['state']].map((value) =>
    typeof value === 'string' ? value : undefined,
  );
  return { inventory, state, json: false, logLevel: 'info' };
}

/** The command that polls for this state. In another working copy, `check` would use the inventory there. */
export function checkCommand({ inventory }: CommonArgs, { cwd }: Invocation): string {
  const isElsewhere =
    inventory !== undefined &&
    hasInventory(cwd) &&
    !isSameDir(resolve(cwd, inventory), join(cwd, 'inventory'));
  return `proxwarden check${isElsewhere ? ` --inventory ${shellWord(inventory)}` : ''}`;
}

/** The flags that make another process use the same directories. */
export function directoryFlags(args: CommonArgs, invocation: Invocation): string[] {
  return ['--inventory', inventoryPath(args, invocation), '--state', stateDir(args, invocation)];
}

/**
 * The installed service's directories, else the defaults. Null if an inventory is specified, if the working directory
 * has one, or if the system has none.
 */
function systemDirs(
  args: Pick<CommonArgs, 'inventory'>,
  invocation: Invocation,
  system?: DirectoryPair,
): DirectoryPair | null {
  if (isInventoryChosen(args, invocation)) return null;
  const dirs = system ?? installedDirs() ?? dirsWithoutService();
  // The shared inventory is absent while pmxcfs is stopped.
  return isSharedInventory(dirs.inventory) || existsSync(dirs.inventory) ? dirs : null;
}

/** Other nodes may run the service, or a line in a crontab may use the shared state. */
function dirsWithoutService(): DirectoryPair {
  if (hasSharedInventory()) return ALL_NODES_DIRS;
  const { state } = ALL_NODES_DIRS;
  const isInUse = fileExists(join(state, 'state.json.gz')) && !existsSync(INCOMPLETE_MARK);
  return isInUse && process.getuid?.() === 0 ? { ...SYSTEM_DIRS, state } : SYSTEM_DIRS;
}

/** Whether a flag, the environment or the working directory selects an inventory. */
export function isInventoryChosen(
  args: Pick<CommonArgs, 'inventory'>,
  { runtime, cwd }: Invocation,
): boolean {
  return (args.inventory ?? runtime.env['PROXWARDEN_INVENTORY']) !== undefined || hasInventory(cwd);
}

export function hasInventory(folder: string): boolean {
  // This node's clone is only the source of the shared inventory.
  if (hasSharedInventory() && isSameDir(resolve(folder, 'inventory'), NODE_INVENTORY)) return false;
  try {
    return readdirSync(resolve(folder, 'inventory')).some((name) => /\.ya?ml$/.test(name));
  } catch {
    // It does not exist, or `sudo -u proxwarden` was run in a home directory that only its owner can enter.
    return false;
  }
}
