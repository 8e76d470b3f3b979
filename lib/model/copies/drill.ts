/**
 * Test copies: restored only to verify that a guest can be recovered. They are not part of any lineage. A dedicated
 * pool, vmid range and notes line distinguish them.
 */

import * as z from 'zod';
import { POOL_STEP } from '../inventory/vmid-pool.ts';

/** The result of a drill (a test restore). It claims only what was observed. */
export const DrillResult = z.object({
  operation: z.string(),
  /** When the result was known, epoch ms. */
  at: z.number(),
  /** Why the guest would not recover; null: it would, as far as was observed. */
  failure: z.string().nullable(),
  /** `starts`: it started and stayed up. `answers`: its own checks passed, too. */
  level: z.enum(['starts', 'answers']),
  cluster: z.string(),
  node: z.string(),
  volid: z.string(),
  backupAt: z.number(),
  /** A standby of that backup was started, and nothing was restored. */
  standby: z.literal(true).optional(),
  /** Milliseconds that the restore, the start and the first response took; null: the test did not get that far. */
  restoreMs: z.number().nullable(),
  startMs: z.number().nullable(),
  answerMs: z.number().nullable(),
  /** What the test copy lacked. */
  without: z.array(z.string()),
  /** Checks that could not be run against the copy, while others were. */
  unasked: z.array(z.string()),
});
export type DrillResult = z.infer<typeof DrillResult>;

/** The relevant results of a guest's drills. */
export interface DrillHistory {
  readonly last: DrillResult;
  /** The last drill that the guest passed; null: it has never passed one. */
  readonly passed: DrillResult | null;
}

export const DRILL_TAG = 'proxwarden-drill';

/**
 * Test copies and standbys get the vmids 999000000 to 999999999. A standby keeps its vmid when it takes over: see
 * copies/guest-role.ts.
 */
const FIRST_DRILL_VMID = 999 * POOL_STEP;
const PREFIX = 'proxwarden-drill:';

export function isDrillVmid(vmid: number): boolean {
  return vmid >= FIRST_DRILL_VMID && vmid < FIRST_DRILL_VMID + POOL_STEP;
}

/** The vmid in that range that ends like `number`. */
export function toDrillRange(number: number): number {
  return FIRST_DRILL_VMID + (number % POOL_STEP);
}

/**
 * The vmid for a test copy: CT 101 is tested as CT 999000101, or as the next one that is free; null: all are taken.
 */
export function drillVmid(vmid: number, taken: readonly number[]): number | null {
  const used = new Set(taken.filter(isDrillVmid));
  for (let step = 0; step < POOL_STEP; step += 1) {
    const candidate = toDrillRange(vmid + step);
    if (!used.has(candidate)) return candidate;
  }
  return null;
}

/**
 * The notes of a test copy: a readable sentence that begins with `what`, and the line by which the operation recognises
 * its copy. `volid` null: the guest was created, not restored.
 */
export function drillDescription(what: string, operation: string, volid: string | null): string {
  const from = volid === null ? '' : `, restored from ${volid}`;
  return [
    `ProxWarden: ${what}${from}. It has no network, and is deleted after the test.`,
    `${PREFIX} ${operation}`,
  ].join('\n\n');
}

export function hasDrillLine(description: string): boolean {
  return description.split(/\r?\n/).some((line) => line.startsWith(PREFIX));
}

/** Whether this operation created the copy with these notes. */
export function isDrillOf(description: string, operation: string): boolean {
  return description.split(/\r?\n/).includes(`${PREFIX} ${operation}`);
}

/** Describes a test copy. `until`: the copy is kept for inspection until then (epoch ms); null: it is not kept. */
export function testCopyText(guest: string, until: number | null): string {
  return `a test copy of ${guest}${until === null ? '' : ` that stays until ${new Date(until).toISOString()}`}`;
}

export interface DrillNotes {
  readonly container: string;
  readonly operation: string;
  /** The latest planned end of the test, epoch ms. */
  readonly plannedUntil: number;
}

/** Reads the notes of a test copy; null: they are not those of one. */
export function readDrillNotes(description: string): DrillNotes | null {
  const [, container, until] =
    /^ProxWarden: a test copy of ([a-z0-9][a-z0-9-]*)(?: that stays until (\S+))?, restored from /m.exec(
      description,
    ) ?? [];
  const [, operation, year, month, day, hour, minute, second] =
    /^proxwarden-drill: (op-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)-[0-9a-f]{6})\r?$/m.exec(description) ?? [];
  if (container === undefined || operation === undefined) return null;
  const begunAt = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  const plannedUntil = Math.max(begunAt, until === undefined ? 0 : Date.parse(until));
  return Number.isNaN(plannedUntil) ? null : { container, operation, plannedUntil };
}
