/**
 * drilled.json: the results of each container's last tests. It has a file of its own, since earlier versions, which may share
 * the state, leave that alone.
 */
import { join } from 'node:path';
import * as z from 'zod';
import type { Clock } from '../clock.ts';
import { DrillResult, type Drilled } from '../model/drill.ts';
import { DurableJson } from './durable.ts';
import { placeOf } from './folder/place.ts';
import { withLockSync } from './lock/lock.ts';

const Kept = z.object({
  version: z.literal(1),
  containers: z.record(z.string(), z.object({ last: DrillResult, passed: DrillResult.nullable() })),
  /** Containers that could not be tested at the last try. */
  untested: z.record(z.string(), z.object({ at: z.number(), why: z.string() })).default({}),
});
type Kept = z.infer<typeof Kept>;
export type Untested = Kept['untested'][string];

function fileIn(dir: string): DurableJson<Kept> {
  return new DurableJson(join(dir, 'drilled.json'), {
    schema: Kept,
    version: 1,
    what: 'record of tests',
    advice: 'move it away: what earlier tests have found out is lost, all else goes on',
    indent: 0,
  });
}

/** By container. `given`: the state folder. Throws StateError. */
export function readDrilled(given: string): Readonly<Record<string, Drilled>> {
  return fileIn(placeOf(given).dir).read()?.containers ?? {};
}

/** Why containers could not be tested, by name. Throws StateError. */
export function readUntested(given: string): Readonly<Record<string, Untested>> {
  return fileIn(placeOf(given).dir).read()?.untested ?? {};
}

/** Throws StateError and LockedError. */
export function noteDrilled(given: string, clock: Clock, container: string, result: DrillResult): void {
  change(given, clock, (kept) => {
    // The copy of this test could only be deleted now, and there has been a newer test since.
    if ((kept.containers[container]?.last.at ?? 0) > result.at) return;
    const passed = result.failure === null ? result : (kept.containers[container]?.passed ?? null);
    kept.containers[container] = { last: result, passed };
    delete kept.untested[container];
  });
}

/** Throws StateError and LockedError. */
export function noteUntested(given: string, clock: Clock, container: string, why: string): void {
  change(given, clock, (kept) => void (kept.untested[container] = { at: clock.now(), why }));
}

function change(given: string, clock: Clock, by: (kept: Kept) => void): void {
  const { dir } = placeOf(given);
  const file = fileIn(dir);
  withLockSync(dir, { clock }, (assertHeld) => {
    const kept = file.read() ?? { version: 1, containers: {}, untested: {} };
    by(kept);
    file.write(kept, assertHeld);
  });
}
