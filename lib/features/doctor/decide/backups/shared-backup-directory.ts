/**
 * Finds clusters or stand-alone nodes that write backups of the same vmid into one directory. Proxmox VE prunes by
 * vmid, so each would delete the other's backups. Pure.
 */

import { isIP } from 'node:net';
import type { GuestKind } from '../../../../model/cluster/guest-kind.ts';
import type { BackupView, StorageWith } from '../../../../model/cluster/storage.ts';
import { archiveOf } from '../../../../model/cluster/volid.ts';
import { isLocalhost } from '../../../../util/address.ts';
import { listed, shellWord } from '../../../../util/text.ts';

type Directory = StorageWith<'location' | 'encryptionKey'>;

/** A backup storage as one cluster uses it. */
export interface BackupDirectory {
  readonly cluster: string;
  readonly storage: Directory & StorageWith<'shared'>;
  /** The guests that are backed up to this storage. */
  readonly guests: readonly { readonly vmid: number; readonly type: GuestKind }[];
  /** The ids of the jobs that write there. */
  readonly jobs: readonly string[];
  readonly backups: readonly BackupView[];
}

export interface DirectoryConflict {
  readonly other: BackupDirectory;
  readonly vmids: readonly number[];
}

export function conflictsOf(own: BackupDirectory, all: readonly BackupDirectory[]): DirectoryConflict[] {
  return all.flatMap((other) => {
    const vmids = own.guests
      .filter(({ vmid, type }) => other.guests.some((guest) => guest.vmid === vmid && guest.type === type))
      .map(({ vmid }) => vmid);
    return other.cluster !== own.cluster && vmids.length > 0 && isSameDirectory(own, other)
      ? [{ other, vmids }]
      : [];
  });
}

/** One server may have several names, and one share several mount points. The content, if any, decides then. */
function isSameDirectory(a: BackupDirectory, b: BackupDirectory): boolean {
  const [location, other] = [a.storage.location, b.storage.location];
  const isSamePath = location.directory === other.directory;
  if (location.server !== undefined && location.server === other.server)
    return isSamePath && !isLocalhost(location.server);
  if (a.backups.length + b.backups.length === 0)
    return isSamePath && a.storage.shared && b.storage.shared && mayBeSameServer(location, other);
  const key = ({ volid, size }: BackupView): string => `${archiveOf(volid)} ${size}`;
  const archives = new Set(a.backups.map(key));
  return b.backups.some((backup) => archives.has(key(backup)));
}

function mayBeSameServer(a: Directory['location'], b: Directory['location']): boolean {
  const [own, other] = [a, b].map(({ pbs }) => pbs?.fingerprint?.toLowerCase());
  if (own !== undefined && other !== undefined) return own === other;
  return [a, b].some(({ server = '' }) => isIP(server) === 0);
}

export function conflictText({ cluster }: BackupDirectory, conflicts: readonly DirectoryConflict[]): string {
  const vmids = [...new Set(conflicts.flatMap((conflict) => conflict.vmids))].map(String);
  const clusters = listed([cluster, ...new Set(conflicts.map(({ other }) => other.cluster))]);
  return `${clusters} use the same backup directory and the same vmids (${listed(vmids, 10)}). Proxmox VE prunes by vmid, so they delete each other's backups`;
}

/** The id of a cluster's dedicated storage. */
export function dedicatedStorageId({
  cluster,
  storage,
}: Pick<BackupDirectory, 'cluster' | 'storage'>): string {
  return `${storage.storage}-${cluster}`;
}

/** The commands that add the storage `id` on a node: the subdirectory or namespace `name` of `storage`. */
export function addStorageCommands(storage: Directory, id: string, name: string): string[] {
  const { server = '', path = '', mountPoint, pbs, directory } = storage.location;
  if (pbs === undefined) {
    const mounted = mountPoint === undefined ? '' : ` --is_mountpoint ${shellWord(mountPoint)}`;
    return [
      `pvesm add dir ${id} --path ${shellWord(`${path}/${name}`)} --content backup --shared 1${mounted}`,
    ];
  }
  const key = storage.encryptionKey === null ? undefined : `/etc/pve/priv/storage/${storage.storage}.enc`;
  const options = Object.entries({
    server,
    ...pbs,
    namespace: namespaceOf(directory, name),
    'encryption-key': key,
  }).flatMap(([option, value]) => (value === undefined ? [] : [`--${option} ${shellWord(value)}`]));
  // Without a value, pvesm reads the password from its input.
  return [
    `pvesm add pbs ${id} ${options.join(' ')} --password < /etc/pve/priv/storage/${storage.storage}.pw`,
  ];
}

/** The command that creates the namespace `name` on a Proxmox Backup Server. Directories are created automatically. */
export function createNamespaceCommands({ location }: Directory, name: string): string[] {
  const { server = '', pbs, directory } = location;
  if (pbs === undefined) return [];
  const host = server.includes(':') ? `[${server}]` : server;
  const repository = [`root@pam@${host}`, ...(pbs.port === undefined ? [] : [pbs.port]), pbs.datastore].join(
    ':',
  );
  const trust = pbs.fingerprint === undefined ? '' : `PBS_FINGERPRINT=${shellWord(pbs.fingerprint)} `;
  return [
    `${trust}proxmox-backup-client namespace create ${shellWord(namespaceOf(directory, name))} --repository ${shellWord(repository)}`,
  ];
}

/** Nested in the current namespace, so that its privileges apply. */
function namespaceOf(directory: string, name: string): string {
  return [...directory.split('/').slice(1), name].join('/');
}
