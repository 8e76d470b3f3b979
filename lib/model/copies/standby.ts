/**
 * Standbys: stopped copies, restored ahead of time on the failover target, so that a failover only has to start one.
 * Until then they are not part of any lineage. Dedicated vmids and a notes line distinguish them, and no earlier
 * version mistakes one for a copy of its guest.
 */

import * as z from 'zod';
import { GuestKind } from '../cluster/guest-kind.ts';
import type { ProtectedGuest } from '../inventory/inventory.ts';
import { ownShareFirst } from '../inventory/vmid-pool.ts';
import { toDrillRange } from './drill.ts';
import { parseNotesLine, replaceNotesLine, formatNotesLine } from './notes-line.ts';

/** The content of the line in a standby's notes. */
export const Standby = z.object({
  container: z.string(),
  /**
   * The cluster in which the standby was created. Notes are included in backups, so a line found anywhere else belongs
   * to somebody else's restore of a standby.
   */
  cluster: z.string(),
  node: z.string(),
  vmid: z.number().int(),
  type: GuestKind.optional(),
  /** The volid, in the standby's cluster, of the backup that it was restored from. */
  source: z.string(),
  /** When that backup was created, epoch ms. */
  backupAt: z.number(),
  operation: z.string(),
  /** When the standby's restore was requested, epoch ms. */
  at: z.number(),
  /**
   * The `netN` lines that the copy gets when it takes over, as the backup has them, on the bridges of its node.
   * They are kept here since the
   * backup may be gone by then.
   */
  nets: z.record(z.string(), z.string()),
  /** The UPID of the start for the last test; absent: the standby was never tested. */
  tested: z.string().optional(),
});
export type Standby = z.infer<typeof Standby>;

/** A standby as its own node reports it. */
export const ObservedStandby = Standby.extend({
  readAt: z.number(),
  /** `stopped`, `running` …; null: not reported. */
  status: z.string().nullable(),
  onboot: z.boolean(),
  lock: z.string().nullable(),
  /** Every NIC of the standby has its link down. */
  cutOff: z.boolean(),
  /** The config's digest, for conditional writes. */
  digest: z.string(),
  /**
   * Whether the standby was started since its restore, other than for tests, and so may contain unique data; null: the
   * node's task history does not show it.
   */
  startedSinceRestore: z.boolean().nullable(),
});
export type ObservedStandby = z.infer<typeof ObservedStandby>;

/** The tag of a standby. A token may not be allowed to set it, so the standby line records it too. */
export const STANDBY_TAG = 'proxwarden-standby';

export const STANDBY_PREFIX = 'proxwarden-standby:';
const FIELDS = [
  'container',
  'cluster',
  'node',
  'vmid',
  'source',
  'backupAt',
  'operation',
  'at',
  'tested',
] as const;

export function formatStandby(line: Standby): string {
  return formatNotesLine(STANDBY_PREFIX, [
    ...FIELDS.map((field) => [field, line[field]] as const),
    ...Object.entries(line.nets),
  ]);
}

/** The standby line in a description, or null when there is none or it is not well-formed. Two lines count as none. */
export function parseStandby(description: string): Standby | null {
  const values = parseNotesLine(description, STANDBY_PREFIX);
  if (values === null) return null;
  const parsed = Standby.safeParse({
    ...Object.fromEntries(values),
    vmid: Number(values.get('vmid')),
    backupAt: Number(values.get('backupAt')),
    at: Number(values.get('at')),
    nets: Object.fromEntries([...values].filter(([name]) => /^net\d+$/.test(name))),
  });
  return parsed.success ? parsed.data : null;
}

/** Returns the description with a line that marks this start (a UPID) as a test. */
export function withTestStart(description: string, line: Standby, tested: string): string {
  return replaceNotesLine(description, STANDBY_PREFIX, formatStandby({ ...line, tested }));
}

export const STANDBY_STEP = 100_000;

/**
 * The vmids for standbys of CT 101: 999100101, 999200101 and so on to 999900101. Two of them are used alternately; the
 * others are spares in case those are taken.
 */
export function standbyVmids(vmid: number): readonly number[] {
  return [1, 2, 3, 4, 5, 6, 7, 8, 9].map((step) => toDrillRange(vmid + step * STANDBY_STEP));
}

/** The same vmids in the guest's order of preference. */
export function preferredStandbyVmids({
  vmid,
  vmidShare,
}: Pick<ProtectedGuest, 'vmid' | 'vmidShare'>): readonly number[] {
  const vmids = standbyVmids(vmid);
  return ownShareFirst(vmids, vmidShare, (candidate) => vmids.indexOf(candidate));
}

/** The vmid for the next standby; null: none is free. */
export function standbyVmid(
  guest: Pick<ProtectedGuest, 'vmid' | 'vmidShare'>,
  taken: readonly number[],
): number | null {
  return preferredStandbyVmids(guest).find((id) => !taken.includes(id)) ?? null;
}
