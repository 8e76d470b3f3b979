/** Resolves `backup.storageIn`: the IDs that a guest's backup storages have in other clusters. */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestResolveContext, SettingsLayer } from './layers.ts';

type RemoteStorages = Pick<ProtectedGuest['elsewhere'][string], 'backupStorage' | 'backupStorages'>;

/** By cluster. Reports lists that don't correspond to `backup.storage`, entry by entry. */
export function resolveBackupStoragesIn(
  clusters: readonly string[],
  { storage, storages = [storage] }: ProtectedGuest['backup'],
  layers: readonly SettingsLayer[],
  { context }: GuestResolveContext,
): ReadonlyMap<string, RemoteStorages> {
  const positions = new Map(storages.map((id, position) => [id, position]));
  const resolve = (cluster: string): readonly string[] => {
    const from = layers.find(({ settings }) => settings.backup?.storageIn?.[cluster] !== undefined);
    // A missing or invalid backup.storage has been reported.
    if (from === undefined || storage === '') return storages;
    const given = [from.settings.backup?.storageIn?.[cluster] ?? []].flat();
    const report = (problem: string, fix: string): void =>
      context.report.add(from.part, [...from.path, 'backup', 'storageIn', cluster], problem, fix);
    const moved = given.find((id, position) => (positions.get(id) ?? position) !== position);
    if (given.length !== storages.length)
      report(
        `must have one ID for each storage in backup.storage (${storages.join(', ')})`,
        `list the IDs that these storages have in ${cluster}, in the same order`,
      );
    else if (moved !== undefined)
      report(
        `uses the ID ${moved} for a different storage than another cluster does`,
        'keep the order of backup.storage, and use each ID for one storage only',
      );
    else for (const [position, id] of given.entries()) positions.set(id, position);
    return given;
  };
  return new Map(
    clusters.map((cluster) => {
      const ids = resolve(cluster);
      return [
        cluster,
        { backupStorage: ids[0] ?? storage, ...(ids.length > 1 ? { backupStorages: ids } : {}) },
      ];
    }),
  );
}
