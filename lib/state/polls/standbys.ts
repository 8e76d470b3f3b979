/**
 * standbys.json: the standbys that were last seen, and why a guest has no standby of its newest backup. The cluster is
 * the source of truth: if this file is lost, the standbys are rediscovered from the marker lines in their notes.
 */

import { join } from 'node:path';
import * as z from 'zod';
import { Standby } from '../../model/copies/standby.ts';
import type { Clock } from '../../util/clock.ts';
import { DurableJson } from '../directory/durable.ts';
import { stateLocation } from '../directory/location.ts';
import { withLockSync } from '../lock/lock.ts';

const StoredStandby = Standby.extend({
  /** The space that the standby's disks may use, in bytes; null: not reported. */
  bytes: z.number().nullable(),
  /** Why only an operator may delete the standby; null: it is unchanged since its creation. */
  kept: z.string().nullable(),
});
export type KnownStandby = z.infer<typeof StoredStandby>;

const Refreshed = z.object({
  /** When the standby was last refreshed or checked. */
  at: z.number(),
  /** The newest backup at that time; null: none. */
  newest: z.string().nullable(),
  /** Why there is no standby of that backup; null: there is one. */
  problem: z.string().nullable(),
});

const StandbyWrites = z.object({
  /** The start of the day that is counted. */
  day: z.number(),
  /** What the refreshes of that day have written. */
  bytes: z.number(),
  /** What one refresh writes, as last planned. */
  refreshBytes: z.number().positive(),
});
export type StandbyWrites = z.infer<typeof StandbyWrites>;

const StandbysFile = z.object({
  version: z.literal(1),
  /** The time of the last check for newer backups. */
  lookedAt: z.number().nullable(),
  containers: z.record(z.string(), Refreshed),
  standbys: z.array(StoredStandby),
  /** By guest: the newest backup, while its refresh is outstanding. */
  newest: z.record(z.string(), z.object({ volid: z.string(), at: z.number() })).optional(),
  /** By guest. */
  writes: z.record(z.string(), StandbyWrites).optional(),
});
type StandbysFile = z.infer<typeof StandbysFile>;
export type StandbyRecord = Omit<StandbysFile, 'version'>;

function standbysFile(dir: string): DurableJson<StandbysFile> {
  return new DurableJson(join(dir, 'standbys.json'), {
    schema: StandbysFile,
    version: 1,
    ifDamaged: 'absent',
    what: 'standby file',
    advice: 'move the file away; the next `proxwarden standby refresh` recreates it',
    indent: 0,
  });
}

const EMPTY: StandbyRecord = { lookedAt: null, containers: {}, standbys: [] };

/** Throws StateError. */
export function readStandbys(stateDir: string): StandbyRecord {
  return standbysFile(stateLocation(stateDir).dir).read() ?? EMPTY;
}

/** Throws StateError and LockedError. */
export function updateStandbys(
  stateDir: string,
  clock: Clock,
  update: (before: StandbyRecord) => Partial<StandbyRecord>,
): void {
  const { dir } = stateLocation(stateDir);
  const file = standbysFile(dir);
  withLockSync(dir, { clock }, (assertHeld) => {
    const before = file.read() ?? EMPTY;
    file.write({ ...before, ...update(before), version: 1 }, assertHeld);
  });
}
