/** Edits the text of an inventory file to add its guests' target nodes and their storages on those nodes. Pure. */

import { isMap, isPair, isScalar, isSeq, parseDocument } from 'yaml';

/**
 * Replaces `mode: observe` with `nodes`. Returns the new text; null if the entry is not in that mode, already lists
 * nodes, or is an alias.
 */
export function withTargetNodes(text: string, guest: string, nodes: readonly string[]): string | null {
  const document = parseDocument(text);
  const key = ['containers', 'guests'].find((section) => isMap(document.getIn([section, guest], true))) ?? '';
  const entry: unknown = document.getIn([key, guest], true);
  if (!isMap(entry) || entry.has('nodes')) return null;
  const mode = entry.items.find((p) => isPair(p) && isScalar(p.key) && p.key.value === 'mode');
  if (!isScalar(mode?.key) || !isScalar(mode.value) || mode.value.value !== 'observe') return null;
  const [from, to] = [mode.key.range?.[0], mode.value.range?.[1]];
  if (from === undefined || to === undefined) return null;
  return `${text.slice(0, from)}nodes: [ ${nodes.join(', ')} ]${text.slice(to)}`;
}

/**
 * Adds `restoreStorageIn` to the defaults, for those `storages` (by cluster) that differ from `restoreStorage`.
 * Defaults that have no `restoreStorage`, or already have `restoreStorageIn`, are left unchanged.
 */
export function withRemoteStorages(text: string, storages: Readonly<Record<string, string>>): string {
  const failover: unknown = parseDocument(text).getIn(['defaults', 'failover'], true);
  if (!isMap(failover) || failover.has('restoreStorageIn')) return text;
  const key = failover.items.find((pair) => isScalar(pair.key) && pair.key.value === 'restoreStorage')?.key;
  const start = isScalar(key) ? key.range?.[0] : undefined;
  const differing = Object.entries(storages).filter(
    ([, storage]) => storage !== failover.get('restoreStorage'),
  );
  if (start === undefined || differing.length === 0) return text;
  const indent = text.slice(text.lastIndexOf('\n', start) + 1, start);
  const entry = `restoreStorageIn: { ${differing.map(([cluster, storage]) => `${cluster}: ${storage}`).join(', ')} }`;
  return `${text.slice(0, start)}${entry}${failover.flow === true ? ', ' : `\n${indent}`}${text.slice(start)}`;
}

/**
 * Appends a storage to `defaults.backup.storage`, if that names only storages among `known`. Defaults with `storageIn`
 * are left unchanged, since its lists would have to grow too.
 */
export function withBackupStorage(text: string, storage: string, known: readonly string[]): string {
  const backup: unknown = parseDocument(text).getIn(['defaults', 'backup'], true);
  const value: unknown = isMap(backup) && !backup.has('storageIn') ? backup.get('storage', true) : undefined;
  if (!isScalar(value) && !(isSeq(value) && value.flow === true)) return text;
  const ids = (isSeq(value) ? value.items : [value]).map(String);
  const [from, to] = value.range ?? [];
  if (from === undefined || !ids.every((id) => known.includes(id))) return text;
  return `${text.slice(0, from)}[ ${[...ids, storage].join(', ')} ]${text.slice(to)}`;
}
