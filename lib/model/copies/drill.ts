/**
 * Test copies: restored only to see whether a container would come back. They are nobody's incarnation: a pool, vmids and
 * a line of their own tell them from all others, and no earlier version takes one of these for a copy of its container.
 */
import * as z from 'zod';
import { POOL_STEP } from '../inventory/vmid-pool.ts';

/** The result of a test. It claims no more than was seen. */
export const DrillResult = z.object({
  operation: z.string(),
  /** When the result was known, epoch ms. */
  at: z.number(),
  /** Why the container would not come back; null: it would, as far as was seen. */
  failure: z.string().nullable(),
  /** `starts`: it started and stayed up. `answers`: its own checks passed, too. */
  level: z.enum(['starts', 'answers']),
  cluster: z.string(),
  node: z.string(),
  volid: z.string(),
  backupAt: z.number(),
  /** A standby that holds that backup was started, and nothing restored. */
  standby: z.literal(true).optional(),
  /** Milliseconds that the restore, the start and the first answer took; null: the test did not get that far. */
  restoreMs: z.number().nullable(),
  startMs: z.number().nullable(),
  answerMs: z.number().nullable(),
  /** Things that the test copy did without. */
  without: z.array(z.string()),
  /** Checks that could not be asked of the copy, while others were. */
  unasked: z.array(z.string()),
});
export type DrillResult = z.infer<typeof DrillResult>;

/** The results of a container's tests that matter. */
export interface DrillHistory {
  readonly last: DrillResult;
  /** The last test that the container passed; null: it has never passed one. */
  readonly passed: DrillResult | null;
}

export const DRILL_TAG = 'proxwarden-drill';

/** Test copies and standbys get the vmids 999000000 to 999999999. A standby keeps its vmid when it takes over: see copies/guest-role.ts. */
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
  const there = new Set(taken.filter(isDrillVmid));
  for (let step = 0; step < POOL_STEP; step += 1) {
    const candidate = toDrillRange(vmid + step);
    if (!there.has(candidate)) return candidate;
  }
  return null;
}

/**
 * The notes of a test copy: a sentence for people that begins with `what`, and the line by which the operation
 * recognises its copy. `volid` null: it was not restored, but is new.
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

/** Whether this operation made the copy with these notes. */
export function isDrillOf(description: string, operation: string): boolean {
  return description.split(/\r?\n/).includes(`${PREFIX} ${operation}`);
}

/**
 * Says what a test copy is. `until`: the copy stays until then, so that people can look into it (epoch ms); null: it
 * doesn't stay.
 */
export function testCopyText(guest: string, until: number | null): string {
  return `a test copy of ${guest}${until === null ? '' : ` that stays until ${new Date(until).toISOString()}`}`;
}

export interface DrillNotes {
  readonly container: string;
  readonly operation: string;
  /** When the test has ended at the latest, as far as it was planned, epoch ms. */
  readonly plannedUntil: number;
}

/** Reads the notes of a test copy; null: they are not those of one. */
export function readDrillNotes(description: string): DrillNotes | null {
  const [, container, until] =
    /^ProxWarden: a test copy of (\S+)(?: that stays until (\S+))?, restored from /m.exec(description) ?? [];
  const [, operation, year, month, day, hour, minute, second] =
    /^proxwarden-drill: (op-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)-[0-9a-f]{6})\r?$/m.exec(description) ?? [];
  if (container === undefined || operation === undefined) return null;
  const begunAt = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  const plannedUntil = Math.max(begunAt, until === undefined ? 0 : Date.parse(until));
  return Number.isNaN(plannedUntil) ? null : { container, operation, plannedUntil };
}
