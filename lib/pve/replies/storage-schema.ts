/**
 * The reply of `GET /storage`. It has the options of every plugin, in forms that change between versions. So a caller
 * names the settings that it uses, and only an unreadable one of those makes the reply unusable for it.
 */

import * as z from 'zod';
import type { StorageSetting } from '../../model/cluster/storage.ts';
import { Retention } from './inspect-schemas.ts';
import { listOf, omitted } from './reply.ts';
import { flag, integer, text } from './scalars.ts';

/** Folders by content type: an object, or from 9.3 on a text such as `backup=dumps,iso=isos` (Proxmox's source). */
const ContentDirs = z.union([
  z.looseObject({ backup: omitted(text) }),
  z
    .string()
    .refine((pairs) => pairs === '' || pairs.split(',').every((pair) => /^[\w-]+=./.test(pair)))
    .transform((pairs) => ({ backup: /(?:^|,)backup=([^,]+)/.exec(pairs)?.[1] })),
]);

const Definition = z.object({
  storage: text,
  type: text,
  shared: omitted(flag, false),
  disable: omitted(flag, false),
  sparse: omitted(flag, false),
  server: omitted(text),
  'prune-backups': omitted(Retention),
  'encryption-key': omitted(text),
  'max-protected-backups': omitted(integer),
  path: omitted(text),
  is_mountpoint: omitted(text),
  'content-dirs': omitted(ContentDirs),
  // NFS; CIFS and CephFS; Proxmox Backup Server.
  export: omitted(text),
  share: omitted(text),
  subdir: omitted(text),
  datastore: omitted(text),
  namespace: omitted(text),
  username: omitted(text),
  fingerprint: omitted(text),
  port: omitted(text),
  nodes: omitted(text),
  'master-pubkey': omitted(text),
});
export type DefinitionRow = z.infer<typeof Definition>;

/** The fields from which each setting follows. Plugins of other makers may use the same names for other values. */
function fieldsOf(type: unknown): Record<StorageSetting, readonly (keyof DefinitionRow)[]> {
  const isPbs = type === 'pbs';
  return {
    shared: ['shared'],
    disabled: ['disable'],
    sparse: type === 'zfspool' || type === 'zfs' ? ['sparse'] : [],
    retention: ['prune-backups'],
    encryptionKey: isPbs ? ['encryption-key'] : [],
    maxProtected: ['max-protected-backups'],
    nodes: ['nodes'],
    server: ['server'],
    mount: isPbs ? [] : ['path', 'is_mountpoint'],
    location: isPbs
      ? ['server', 'datastore', 'namespace', 'username', 'fingerprint', 'port', 'nodes', 'master-pubkey']
      : ['server', 'path', 'is_mountpoint', 'content-dirs', 'export', 'share', 'subdir'],
  };
}

/** Which part of the reply a caller uses. Other fields are not examined. */
export interface StorageSelection<K extends StorageSetting = StorageSetting> {
  /** Default: all. */
  readonly settings?: readonly K[] | undefined;
  /** The one storage to read. */
  readonly only?: string | undefined;
  /** The storages that must be readable (default: all). Any other is a choice, and is skipped if it is not. */
  readonly isNeeded?: ((storage: string, type: string) => boolean) | undefined;
}

export function storageDefinitionsReply({ settings, only, isNeeded }: StorageSelection = {}): z.ZodType<
  DefinitionRow[]
> {
  const usedPart = (row: Record<string, unknown>): Record<string, unknown> => {
    const fields = fieldsOf(row['type']);
    const used = (settings?.map((setting) => fields[setting]) ?? Object.values(fields)).flat();
    return Object.fromEntries(['storage', 'type', ...used].map((key) => [key, row[key]]));
  };
  // A row without a name may be the wanted one.
  const isWanted = ({ storage }: Record<string, unknown>): boolean =>
    only === undefined || typeof storage !== 'string' || storage === only;
  return listOf(z.record(z.string(), z.unknown())).transform((rows, context) => {
    const read: DefinitionRow[] = [];
    for (const [index, row] of rows.entries()) {
      if (!isWanted(row)) continue;
      const { data, error } = Definition.safeParse(usedPart(row));
      if (data !== undefined) read.push(data);
      const { storage, type } = row;
      const skippable =
        typeof storage === 'string' && typeof type === 'string' && isNeeded?.(storage, type) === false;
      for (const { path, message } of error?.issues ?? [])
        context.addIssue({ code: 'custom', path: [index, ...path], message, params: { skippable } });
    }
    return read;
  });
}
