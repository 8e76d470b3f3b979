/** drilled.json: the results of each guest's latest drills. */

import { join } from 'node:path';
import * as z from 'zod';
import { DrillResult, type DrillHistory } from '../../model/copies/drill.ts';
import type { Clock } from '../../util/clock.ts';
import { StateError } from '../../util/errors.ts';
import { DurableJson } from '../directory/durable.ts';
import { stateLocation } from '../directory/location.ts';
import { withLockSync } from '../lock/lock.ts';

const DrillsFile = z.object({
  version: z.literal(1),
  containers: z.record(z.string(), z.object({ last: DrillResult, passed: DrillResult.nullable() })),
  /** Guests that could not be tested at the last attempt. */
  untested: z.record(z.string(), z.object({ at: z.number(), why: z.string() })).default({}),
});
type DrillsFile = z.infer<typeof DrillsFile>;
export type Untested = DrillsFile['untested'][string];

function drillsFile(dir: string): DurableJson<DrillsFile> {
  return new DurableJson(join(dir, 'drilled.json'), {
    schema: DrillsFile,
    version: 1,
    ifDamaged: 'refuse',
    what: 'test restore results file',
    advice: 'move the file away; only the results of earlier test restores are lost',
    indent: 0,
  });
}

/** The results by guest name. Throws StateError. */
export function readDrillResults(stateDir: string): Readonly<Record<string, DrillHistory>> {
  return drillsFile(stateLocation(stateDir).dir).read()?.containers ?? {};
}

/** For an overview, which must show the guests even if this file is damaged. */
export function tryReadDrillResults(stateDir: string): {
  readonly results: Readonly<Record<string, DrillHistory>>;
  readonly problems: readonly string[];
} {
  try {
    return { results: readDrillResults(stateDir), problems: [] };
  } catch (error) {
    if (!(error instanceof StateError)) throw error;
    return { results: {}, problems: [error.message] };
  }
}

/** Why guests could not be tested, by name. Throws StateError. */
export function readUntested(stateDir: string): Readonly<Record<string, Untested>> {
  return drillsFile(stateLocation(stateDir).dir).read()?.untested ?? {};
}

/** Throws StateError and LockedError. */
export function recordDrillResult(stateDir: string, clock: Clock, guest: string, result: DrillResult): void {
  updateFile(stateDir, clock, (stored) => {
    // This drill's copy was deleted late, and a newer drill has been recorded since.
    if ((stored.containers[guest]?.last.at ?? 0) > result.at) return;
    const passed = result.failure === null ? result : (stored.containers[guest]?.passed ?? null);
    stored.containers[guest] = { last: result, passed };
    delete stored.untested[guest];
  });
}

/** Throws StateError and LockedError. */
export function recordUntested(stateDir: string, clock: Clock, guest: string, why: string): void {
  updateFile(stateDir, clock, (stored) => void (stored.untested[guest] = { at: clock.now(), why }));
}

function updateFile(stateDir: string, clock: Clock, mutate: (stored: DrillsFile) => void): void {
  const { dir } = stateLocation(stateDir);
  const file = drillsFile(dir);
  withLockSync(dir, { clock }, (assertHeld) => {
    const stored = file.read() ?? { version: 1, containers: {}, untested: {} };
    mutate(stored);
    file.write(stored, assertHeld);
  });
}
