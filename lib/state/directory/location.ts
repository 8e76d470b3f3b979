/**
 * Finds the place of a state folder. On a node of Proxmox VE it may be on pmxcfs, the cluster's own file system: replicated to
 * all nodes, and read-only without quorum. Then data that runners have to share is there. Files that only one machine's runs
 * use (observation, plans, events) are on that machine's disk, since every byte on pmxcfs is sent to all nodes and no file
 * there may have more than 1 MiB.
 */
import { realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { FailedError, InputError } from '../../util/errors.ts';
import { CLUSTER_FS, isOnClusterFs } from './pmxcfs.ts';
import { errnoOf } from '../durable.ts';
import { fileSystemSupportOf, type FileSystemSupport } from './file-system.ts';
import { mountOf, readMounts } from './mounts.ts';

/** Our folder there: the state folder is this one or below it. */
const CLUSTER_STATE_ROOT = `${CLUSTER_FS}/proxwarden`;
const LOCAL_STATE_ROOT = '/var/lib/proxwarden';

export interface StateLocation {
  /** The state folder, absolute and without symbolic links. */
  readonly dir: string;
  /** The folder for files that only this machine's runs use; `dir` itself unless that is on pmxcfs. */
  readonly local: string;
}

/** How well a state folder's file system suits it; `type`: its name, null if not known. The folder need not exist yet. */
export function fileSystemSupportAt(dir: string): FileSystemSupport & { readonly type: string | null } {
  const { dir: real } = stateLocation(dir);
  if (isOnClusterFs(real)) return { kind: 'cluster', type: 'pmxcfs' };
  const mount = mountOf(real, readMounts());
  return { ...fileSystemSupportOf(mount), type: mount?.type ?? null };
}

/** Throws InputError when the state folder `dir` is on a file system that is known to be unsuitable. */
export function assertSupportedFileSystem(dir: string): void {
  const found = fileSystemSupportAt(dir);
  if (found.kind === 'refused')
    throw new InputError(
      `the state folder ${dir} is on ${found.type ?? 'a file system'}, where it is not safe: ${found.why}; name a folder on a disk of this machine with --state`,
      { hint: 'state/README.md, “Several runners”, says what may be shared, and how' },
    );
}

/** The place of the state folder `dir`, which need not exist yet. */
export function stateLocation(dir: string): StateLocation {
  const real = realPath(resolve(dir));
  return {
    dir: real,
    local: isWithin(real, CLUSTER_STATE_ROOT)
      ? `${LOCAL_STATE_ROOT}${real.slice(CLUSTER_STATE_ROOT.length)}`
      : real,
  };
}

/**
 * Throws when the state folder has to be on pmxcfs but can't be: InputError for a wrong user or path, FailedError when pmxcfs
 * is not there (files below its mount point would keep it from being mounted again).
 */
export function assertOnClusterFs({ dir }: StateLocation): void {
  if (!isWithin(dir, CLUSTER_STATE_ROOT))
    throw new InputError(
      `the state folder ${dir} is among Proxmox VE's own files; name ${CLUSTER_STATE_ROOT}, or a folder below it, with --state`,
    );
  if (process.getuid?.() !== 0)
    throw new InputError(
      `the state folder ${dir} is on the cluster file system of Proxmox VE, where only root may write; run ProxWarden as root on the nodes, or name a folder elsewhere with --state`,
    );
  if (mountOf(CLUSTER_FS, readMounts())?.type.startsWith('fuse') !== true)
    throw new FailedError(
      `the state folder ${dir} is not to be had: Proxmox VE's cluster file system is not mounted at ${CLUSTER_FS}; on a node run systemctl status pve-cluster, elsewhere name another folder with --state`,
    );
}

function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

/** The path without symbolic links. Parts that don't exist yet have none. */
function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    // If the folder can't be examined, the code that opens it refuses it with an explanation.
    return errnoOf(error) === 'ENOENT' && dirname(path) !== path
      ? join(realPath(dirname(path)), basename(path))
      : path;
  }
}
