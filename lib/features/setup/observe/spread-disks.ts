/** Finds what a token needs to restore the guests that have disks or CD-ROM images on several storages. Read-only. */

import pLimit from 'p-limit';
import { storagesOfDisks } from '../../../decide/placement/disk-layout.ts';
import type { OptionalRoles } from '../../../model/cluster/roles.ts';
import { storageOf } from '../../../model/cluster/volid.ts';
import type { PveReads } from '../../../pve/api.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { isValidName } from '../inventory/draft/names.ts';

const MAX_PARALLEL_REQUESTS = 8;

interface Needs {
  readonly storages: readonly string[];
  readonly optional?: OptionalRoles | undefined;
}

/** Adds those needs. A guest whose node does not respond adds nothing, and `doctor` reports it later. */
export async function withSpreadDisks(api: PveReads, needs: Needs, signal: AbortSignal): Promise<Needs> {
  const { guests } = await api.resources({ signal });
  const readable = guests.filter(({ template, status }) => !template && status !== 'unknown');
  const each = await pLimit(MAX_PARALLEL_REQUESTS).map(readable, async (guest) => {
    try {
      const { config } = (await api.survey.config(guest.node, guest, { signal })).facts;
      const storages = [...new Set(Object.values(storagesOfDisks(config)))];
      // A failback inserts these again.
      const images = (config.vm?.media ?? []).flatMap(({ source }) =>
        source.includes(':') ? storageOf(source) : [],
      );
      return storages.length + images.length > 1
        ? [{ storages: [...storages, ...images], isContainer: config.vm === undefined }]
        : [];
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      return [];
    }
  });
  const spread = each.flat();
  return {
    storages: [
      ...needs.storages,
      ...spread.flatMap(({ storages }) => storages).filter((storage) => isValidName('storage', storage)),
    ],
    optional: { ...needs.optional, namesDisks: spread.some(({ isContainer }) => isContainer) },
  };
}
