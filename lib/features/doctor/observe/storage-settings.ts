/** Reads the storages' settings one by one, since an unreadable setting makes the whole list fail. Read-only. */

import type { KnownStorage } from '../../../model/cluster/storage.ts';
import type { PveReads } from '../../../pve/api.ts';
import { orUnknown } from '../../../util/errors.ts';

/** Null: not even the kinds of the storages can be read. */
export async function readableStorageSettings(
  { inspect }: PveReads,
  signal: AbortSignal | undefined,
): Promise<KnownStorage[] | null> {
  const [kinds, retentions, locations] = await Promise.all([
    orUnknown(inspect.storages({ signal, settings: ['shared', 'sparse'] }), signal),
    orUnknown(inspect.storages({ signal, settings: ['retention'], isNeeded: () => false }), signal),
    orUnknown(
      inspect.storages({ signal, settings: ['location', 'encryptionKey'], isNeeded: () => false }),
      signal,
    ),
  ]);
  if (kinds === undefined) return null;
  return kinds.map(({ storage, type, shared, sparse }) => {
    const { retention } = retentions?.find((each) => each.storage === storage) ?? {};
    const place = locations?.find((each) => each.storage === storage);
    return {
      storage,
      type,
      shared,
      sparse,
      ...(retention && { retention }),
      ...(place && { location: place.location, encryptionKey: place.encryptionKey }),
    };
  });
}
