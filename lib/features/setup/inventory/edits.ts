/** The edits of `init` that depend on what a file contains, or that several steps make. Pure. */

import { valueIn, type Edit } from '../../../inventory/edit.ts';

export const OWN_AUTOSTART: Edit = {
  path: ['defaults', 'failover', 'autostart'],
  set: 'proxwarden',
  comment: 'onboot stays off, and only ProxWarden starts the guests after a boot',
};

/** Replaces `mode: observe` with `nodes`, unless the entry already lists nodes. */
export function targetNodeEdits(text: string, guest: string, nodes: readonly string[]): Edit[] {
  const at = (key: string): string[] => ['guests', guest, key];
  if (valueIn(text, at('mode')) !== 'observe' || valueIn(text, at('nodes')) !== undefined) return [];
  return [
    { path: at('nodes'), set: nodes },
    { path: at('mode'), unset: true },
  ];
}

/**
 * Adds `restoreStorageIn` to the defaults, for those `storages` (by cluster) that differ from `restoreStorage`.
 * Defaults that have no `restoreStorage`, or already have `restoreStorageIn`, are left unchanged.
 */
export function remoteStorageEdits(text: string, storages: Readonly<Record<string, string>>): Edit[] {
  const path = ['defaults', 'failover', 'restoreStorageIn'];
  const usual = valueIn(text, ['defaults', 'failover', 'restoreStorage']);
  const differing = Object.entries(storages).filter(([, storage]) => storage !== usual);
  if (usual === undefined || valueIn(text, path) !== undefined || differing.length === 0) return [];
  return [{ path, set: Object.fromEntries(differing) }];
}

/**
 * Appends a storage to `defaults.backup.storage`, if that names only storages among `known`. Defaults with `storageIn`
 * are left unchanged, since its lists would have to grow too.
 */
export function backupStorageEdits(text: string, storage: string, known: readonly string[]): Edit[] {
  const path = ['defaults', 'backup', 'storage'];
  const isKnown = [valueIn(text, path)].flat().every((id) => typeof id === 'string' && known.includes(id));
  return isKnown && valueIn(text, ['defaults', 'backup', 'storageIn']) === undefined
    ? [{ path, append: storage }]
    : [];
}

/**
 * Returns the edits that set `shell: local`. They remove the old key first, because its comments describe another
 * shell.
 */
export function localShellEdits(text: string): Edit[] {
  const path = ['shell'];
  if (valueIn(text, path) === 'local') return [];
  return [
    { path, unset: true },
    { path, set: 'local', comment: 'ProxWarden runs as root on every node.' },
  ];
}
