/**
 * Locates the state directory. On a Proxmox VE node it may be on pmxcfs, the cluster file system, which is replicated
 * to all nodes and read-only without quorum. In that case only the data that ProxWarden hosts must share is stored
 * there. Host-local files (observation, plans, events) stay on the local disk, since every byte on pmxcfs is sent to
 * all nodes and files there are limited to 1 MiB.
 */

import { resolve } from 'node:path';
import { CLUSTER_FS, isOnClusterFs } from '../../util/cluster-files.ts';
import { realPath } from '../../util/directory.ts';
import { FailedError, InputError } from '../../util/errors.ts';
import { fileSystemSupportOf, type FileSystemSupport } from './file-system.ts';
import { mountOf, readMounts } from './mounts.ts';

export const JOURNAL_FOLDERS = ['operations', 'drills', 'standbys', 'rehearsals'] as const;

/** ProxWarden's directory on pmxcfs: the state directory is this one or a subdirectory. */
const CLUSTER_STATE_ROOT = `${CLUSTER_FS}/proxwarden`;
const LOCAL_STATE_ROOT = '/var/lib/proxwarden';

export interface StateLocation {
  /** The state directory, absolute and without symbolic links. */
  readonly dir: string;
  /** The directory for host-local files; `dir` itself unless that is on pmxcfs. */
  readonly local: string;
}

/**
 * How well the file system supports a state directory; `type`: its name, null if unknown. The directory need not exist
 * yet.
 */
export function fileSystemSupportAt(dir: string): FileSystemSupport & { readonly type: string | null } {
  const { dir: real } = stateLocation(dir);
  if (isOnClusterFs(real)) return { kind: 'cluster', type: 'pmxcfs' };
  const mount = mountOf(real, readMounts());
  return { ...fileSystemSupportOf(mount), type: mount?.type ?? null };
}

/** Throws InputError when the state directory `dir` is on a file system that is known to be unsuitable. */
export function assertSupportedFileSystem(dir: string): void {
  const found = fileSystemSupportAt(dir);
  if (found.kind === 'refused')
    throw new InputError(
      `the state directory ${dir} is on ${found.type ?? 'a file system'}, which is unsafe for state (${found.why}); use --state to specify a directory on a local disk`,
      { hint: 'see docs/reference/state.md for how several hosts can share a state directory' },
    );
}

/** The location of the state directory `dir`, which need not exist yet. */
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
 * Throws when the state directory is meant to be on pmxcfs but can't be: InputError for a wrong user or path,
 * FailedError when pmxcfs is not mounted (files below its mount point would prevent it from being mounted again).
 */
export function assertOnClusterFs({ dir }: StateLocation): void {
  if (!isWithin(dir, CLUSTER_STATE_ROOT))
    throw new InputError(
      `the state directory ${dir} is among Proxmox VE's own files; use --state to specify ${CLUSTER_STATE_ROOT} or a directory below it`,
    );
  if (process.getuid?.() !== 0)
    throw new InputError(
      `the state directory ${dir} is on the Proxmox VE cluster file system, which only root can write to; run ProxWarden as root on the nodes, or use --state to specify another directory`,
    );
  if (mountOf(CLUSTER_FS, readMounts())?.type.startsWith('fuse') !== true)
    throw new FailedError(
      `the state directory ${dir} is unavailable because the Proxmox VE cluster file system is not mounted at ${CLUSTER_FS}; on a node, run \`systemctl status pve-cluster\`; on other hosts, use --state to specify another directory`,
    );
}

function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}
