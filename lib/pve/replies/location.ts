/** Reads from a storage's definition where its backups are. */

import { posix } from 'node:path';
import type { StorageLocation, StorageMount } from '../../model/cluster/storage.ts';
import { flag } from './scalars.ts';
import type { DefinitionRow } from './storage-schema.ts';

export function locationOf(definition: DefinitionRow): StorageLocation {
  const { type, server, path, share, subdir = '', datastore, username, fingerprint, port } = definition;
  if (type === 'pbs') {
    const directory = posix.join(datastore ?? '', definition.namespace ?? '');
    const { storage, nodes, 'master-pubkey': hasMasterKey } = definition;
    const masterKey = hasMasterKey && `/etc/pve/priv/storage/${storage}.master.pem`;
    const pbs = present({ datastore, username, fingerprint, port, nodes, 'master-pubkey': masterKey });
    return { directory, ...present({ server }), pbs };
  }
  const root = definition.export ?? share ?? path ?? '';
  const directory = posix.join(root, subdir, definition['content-dirs']?.backup ?? 'dump', '.');
  return { directory, ...present({ server }), ...mountOf(definition) };
}

export function mountOf(definition: DefinitionRow): StorageMount {
  const { type, path } = definition;
  // Proxmox VE mounts network storages itself. For a directory the option is yes, no, or a path.
  const { is_mountpoint: mounted = ['dir', 'btrfs'].includes(type) ? '0' : '1' } = definition;
  const isMountPoint = flag.safeParse(mounted).data;
  const mountPoint = isMountPoint === undefined ? mounted : isMountPoint ? path : undefined;
  return present({ path, mountPoint });
}

function present(values: Readonly<Record<string, string | undefined>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
}
