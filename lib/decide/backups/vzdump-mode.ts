/** Chooses the vzdump mode for a container's backup. Pure. */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';

export type BackupMode = 'snapshot' | 'suspend' | 'stop';

export interface BackupModeInput {
  readonly requested: ProtectedGuest['backup']['mode'];
  readonly running: boolean;
  /** The root disk and the mount points that are in backups. */
  readonly volumes: readonly { readonly key: string; readonly storage: string }[];
  /** Types of the cluster's storages by their ids; empty: not known. */
  readonly types: ReadonlyMap<string, string>;
  /** The storage that the backup goes to. */
  readonly target: string;
  /** `tmpdir` in the request, or in the node's /etc/vzdump.conf. */
  readonly tmpdir?: string | null | undefined;
}

export interface BackupModeChoice {
  readonly mode: BackupMode;
  /** A message that explains the choice; null: none is needed. */
  readonly message: string | null;
  /** The backup may lose something. */
  readonly warn: boolean;
  /** Suspend mode first copies the container's data to the backup's storage, and is also Proxmox VE's fallback. */
  readonly hasTemporaryFiles?: true;
}

/** Storage types without snapshots of container volumes. Third-party types are not listed: there PVE itself decides. */
const WITHOUT_SNAPSHOTS: ReadonlySet<string> = new Set([
  'dir',
  'nfs',
  'cifs',
  'lvm',
  'glusterfs',
  'iscsi',
  'iscsidirect',
  'cephfs',
]);

/**
 * Chooses the mode. An explicit mode is kept. Otherwise it is `snapshot` if all volumes support that, else `suspend`.
 * Both freeze the container only briefly and give a crash-consistent backup; `stop` would take the service down for the
 * whole backup. (If a snapshot is impossible, PVE falls back to `suspend` automatically: recording 04.) For a stopped
 * container the mode makes no difference.
 */
export function backupMode({
  requested,
  running,
  volumes,
  types,
  target,
  tmpdir,
}: BackupModeInput): BackupModeChoice {
  const without = volumes.filter((v) => WITHOUT_SNAPSHOTS.has(types.get(v.storage) ?? ''));
  const mode = requested !== 'auto' ? requested : without.length > 0 ? 'suspend' : 'snapshot';
  if (!running || mode === 'stop') return { mode, message: null, warn: false };
  const suspended = mode === 'suspend' || without.length > 0;
  if (!suspended) return { mode, message: null, warn: false };
  const where = without.map((v) => `${v.key} on ${v.storage} (${types.get(v.storage) ?? '?'})`).join(', ');
  const why = without.length > 0 ? `${where} does not support snapshots` : 'the inventory sets that mode';
  const how = `using suspend mode because ${why}; the guest is copied while running, and suspended for the final sync`;
  // According to PVE's source (unmeasured), rsync to a temporary directory on NFS runs without -X and -A.
  const temporary = tmpdir == null ? target : (/^\/mnt\/pve\/([^/]+)/.exec(tmpdir)?.[1] ?? '');
  return types.get(temporary) === 'nfs'
    ? {
        mode,
        message: `${how}; the temporary files are on ${temporary} (NFS), which loses ACLs and file capabilities; set backup.mode: stop, or tmpdir in /etc/vzdump.conf on the nodes`,
        warn: true,
        hasTemporaryFiles: true,
      }
    : { mode, message: how, warn: false, hasTemporaryFiles: true };
}
