/** The value of `backup.storage`: a storage ID, or a list of them. */

import * as z from 'zod';
import * as f from './fields.ts';

/** Every failover lists all of them. */
const STORAGES_MAX = 8;

export const backupStorages = z.union([
  f.storageName,
  z
    .array(f.storageName)
    .min(1)
    .max(STORAGES_MAX)
    .refine((ids) => new Set(ids).size === ids.length, {
      error: f.issueMessage('lists a storage twice', 'list each storage once'),
    }),
]);
