/**
 * standbys.json: the standbys that were last seen, and why a container has none of its newest backup. The cluster is the truth:
 * if this file is lost, the standbys are found again by their lines.
 */
import { join } from 'node:path';
import * as z from 'zod';
import type { Clock } from '../clock.ts';
import { Standby } from '../model/standby.ts';
import { DurableJson } from './durable.ts';
import { placeOf } from './folder/place.ts';
import { withLockSync } from './lock/lock.ts';

const Known = Standby.extend({
  /** Bytes that the standby's disks may take; null: not said. */
  bytes: z.number().nullable(),
  /** Why only a person may delete the standby; null: it is as it was made. */
  kept: z.string().nullable(),
});
export type KnownStandby = z.infer<typeof Known>;

const Refreshed = z.object({
  /** When the standby was last refreshed or checked. */
  at: z.number(),
  /** The newest backup at that time; null: none. */
  newest: z.string().nullable(),
  /** Why there is no standby of that backup; null: there is one. */
  problem: z.string().nullable(),
});
const Kept = z.object({
  version: z.literal(1),
  /** When newer backups were last looked for. */
  lookedAt: z.number().nullable(),
  containers: z.record(z.string(), Refreshed),
  standbys: z.array(Known),
});
type Kept = z.infer<typeof Kept>;
export type StandbyRecord = Omit<Kept, 'version'>;

function fileIn(dir: string): DurableJson<Kept> {
  return new DurableJson(join(dir, 'standbys.json'), {
    schema: Kept,
    version: 1,
    what: 'record of standbys',
    advice: 'move it away: the next `proxwarden standby refresh` writes it anew',
    indent: 0,
  });
}

const EMPTY: StandbyRecord = { lookedAt: null, containers: {}, standbys: [] };

/** `given`: the state folder. Throws StateError. */
export function readStandbys(given: string): StandbyRecord {
  return fileIn(placeOf(given).dir).read() ?? EMPTY;
}

/** Throws StateError and LockedError. */
export function changeStandbys(
  given: string,
  clock: Clock,
  by: (before: StandbyRecord) => Partial<StandbyRecord>,
): void {
  const { dir } = placeOf(given);
  const file = fileIn(dir);
  withLockSync(dir, { clock }, (assertHeld) => {
    const before = file.read() ?? EMPTY;
    file.write({ ...before, ...by(before), version: 1 }, assertHeld);
  });
}
