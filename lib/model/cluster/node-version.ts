/**
 * The facts about a node that rarely change. They are read hourly, and remembered for the time when the node is down.
 */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';

/** The `exclude-path` of a node's /etc/vzdump.conf, and of the cluster's backup jobs with the guests that they cover. */
const Exclusions = z.object({
  paths: z.array(z.string()).readonly(),
  jobs: z
    .array(
      z.object({
        id: z.string(),
        storage: z.string().nullable(),
        vmids: z.array(z.number().int()).readonly(),
        paths: z.array(z.string()).readonly(),
      }),
    )
    .readonly(),
});
export type Exclusions = Immutable<z.infer<typeof Exclusions>>;

/** By vmid, the bytes of a guest's last archive before and after compression. A VM's zeros do not count. */
const UnpackedSizes = z.object({
  /** The newest log that was read, and the use of the backup storages at that time. */
  task: z.string(),
  archiveBytes: z.number(),
  guests: z.record(z.string(), z.object({ bytes: z.number(), packed: z.number() })),
});
export type UnpackedSizes = Immutable<z.infer<typeof UnpackedSizes>>;

/** Whether a version such as `9.2.11` is `oldest` or newer. An unknown one is not. */
export function isAtLeast(version: string | undefined, oldest: string): boolean {
  return version !== undefined && version.localeCompare(oldest, 'en', { numeric: true }) >= 0;
}

export const NodeVersion = z.object({
  text: z.string(),
  /** 0: a read has failed, so the next poll repeats all. */
  readAt: z.number(),
  zone: z.string().optional(),
  /** The bridges that have a port; undefined: not read. */
  uplinks: z.array(z.string()).readonly().optional(),
  /** `script` in its /etc/vzdump.conf. */
  backupHook: z.string().optional(),
  /** Absent: none are known. */
  exclusions: Exclusions.optional(),
  /** The exclusions have never been read completely. */
  hasUnverifiedExclusions: z.literal(true).optional(),
  unpacked: UnpackedSizes.optional(),
});

export function hasVerifiedExclusions(
  facts: Pick<z.infer<typeof NodeVersion>, 'hasUnverifiedExclusions'> | undefined,
): boolean {
  return facts !== undefined && facts.hasUnverifiedExclusions !== true;
}
