/** observation.json: everything that the last `check` has read, for `decide`. */
import { join } from 'node:path';
import { Observation } from '../model/cluster/observation.ts';
import { InconclusiveError } from '../util/errors.ts';
import type { Inventory } from '../model/inventory/inventory.ts';
import { DurableJson } from './durable.ts';
import { formatDuration } from '../util/units.ts';

/** The advice when there is no usable observation. */
export const RUN_CHECK_HINT = 'run `proxwarden check` first';

/**
 * Small differences come from adjusted clocks. An observation further in the future was made before the clock was set.
 */
const MAX_FUTURE_MS = 5_000;

function observationFile(dir: string): DurableJson<Observation> {
  return new DurableJson(join(dir, 'observation.json'), {
    schema: Observation,
    version: 2,
    what: 'observation',
    advice: RUN_CHECK_HINT,
    indent: 0,
  });
}

/**
 * Replaces the observation, even if the old one can't be read: the next `check` reads everything again. Throws
 * StateError, also when a newer version wrote the existing file.
 */
export function writeObservation(dir: string, observation: Observation): void {
  observationFile(dir).write(observation);
}

/** The last observation, however old; null if there is none or its timestamp is in the future. */
export function lastObservation(dir: string, now: number): Observation | null {
  try {
    return readObservation(dir, { now, maxAgeMs: Number.POSITIVE_INFINITY });
  } catch (error) {
    if (error instanceof InconclusiveError) return null;
    throw error;
  }
}

/**
 * The last observation. Throws InconclusiveError when there is none, when it is older than `maxAgeMs` or lies in the
 * future (the clock was set back), StateError when it can't be read.
 */
export function readObservation(
  dir: string,
  options: { readonly now: number; readonly maxAgeMs: number },
): Observation {
  const observation = observationFile(dir).read();
  if (observation === null)
    throw new InconclusiveError(`no poll has been recorded in ${dir} yet`, { hint: RUN_CHECK_HINT });
  const ageMs = options.now - observation.at;
  if (ageMs > options.maxAgeMs)
    throw new InconclusiveError(
      `the last poll is too old (${formatDuration(ageMs)}; the limit is ${formatDuration(options.maxAgeMs)})`,
      { hint: RUN_CHECK_HINT },
    );
  if (ageMs < -MAX_FUTURE_MS)
    throw new InconclusiveError(
      `the last poll is dated ${formatDuration(-ageMs)} in the future (the clock was set back)`,
      { hint: RUN_CHECK_HINT },
    );
  return observation;
}

/**
 * The last observation, if it is of this exact inventory and at most two intervals old. Throws as readObservation does.
 */
export function freshObservation(
  dir: string,
  { guests, digest }: Pick<Inventory, 'guests' | 'digest'>,
  now: number,
): Observation {
  const intervals = Object.values(guests).map((c) => c.intervalMs);
  const observation = readObservation(dir, { now, maxAgeMs: 2 * Math.max(60_000, ...intervals) });
  if (observation.inventory !== digest)
    throw new InconclusiveError('the inventory has changed since the last poll', { hint: RUN_CHECK_HINT });
  return observation;
}
