/** observation.json: everything that the last full poll has read. partial-polls.json has the polls of selected guests. */

import { join } from 'node:path';
import * as z from 'zod';
import { Observation } from '../../model/cluster/observation.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { isLater } from '../../model/state/clock-skew.ts';
import { StateError, InconclusiveError } from '../../util/errors.ts';
import type { Immutable } from '../../util/immutable.ts';
import { formatDuration } from '../../util/units.ts';
import { DurableJson } from '../directory/durable.ts';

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
    isCache: true,
    ifDamaged: 'absent',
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

/** Whether the saved observation began after this one. False if it can't be read, so that it is replaced. */
export function hasLaterObservation(dir: string, { at, startedAt = at }: Observation, now: number): boolean {
  try {
    return isLater(observationFile(dir).read()?.startedAt, startedAt, now);
  } catch (error) {
    if (error instanceof StateError) return false;
    throw error;
  }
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
  const observation = readObservation(dir, { now, maxAgeMs: freshForMs(guests) });
  if (observation.inventory !== digest)
    throw new InconclusiveError('the inventory has changed since the last poll', { hint: RUN_CHECK_HINT });
  return observation;
}

function freshForMs(guests: Inventory['guests']): number {
  return 2 * Math.max(60_000, ...Object.values(guests).map(({ intervalMs }) => intervalMs));
}

const PartialPolls = z.object({ version: z.literal(1), polls: z.array(Observation) });

function partialPollsFile(dir: string): DurableJson<Immutable<z.infer<typeof PartialPolls>>> {
  return new DurableJson(join(dir, 'partial-polls.json'), {
    schema: PartialPolls,
    version: 1,
    ifDamaged: 'absent',
    what: 'list of polls',
    advice: 'run `proxwarden check NAME` to replace it',
    indent: 0,
  });
}

/** Stores a poll of selected guests. It must not replace the full one, which `status` shows. Throws StateError. */
export function addPartialObservation(
  dir: string,
  observation: Observation,
  { guests }: Pick<Inventory, 'guests'>,
): void {
  const file = partialPollsFile(dir);
  const isNeeded = ({ at, probes }: Observation): boolean =>
    Math.abs(observation.at - at) <= freshForMs(guests) &&
    Object.keys(probes).some((name) => observation.probes[name] === undefined);
  const polls = [observation];
  try {
    polls.push(...(file.read()?.polls.filter(isNeeded) ?? []));
  } catch (error) {
    // A damaged file is replaced, as the full observation is.
    if (!(error instanceof StateError)) throw error;
  }
  file.write({ version: 1, polls });
}

/** All fresh polls, full or partial, the newest first. Throws as freshObservation does if there is none. */
export function freshObservations(
  dir: string,
  inventory: Pick<Inventory, 'guests' | 'digest'>,
  now: number,
): [Observation, ...Observation[]] {
  const maxAgeMs = freshForMs(inventory.guests);
  const [newest, ...older] = [partialPollsFile(dir).read()?.polls ?? [], lastObservation(dir, now) ?? []]
    .flat()
    .filter(
      (poll) =>
        poll.inventory === inventory.digest && now - poll.at <= maxAgeMs && poll.at - now <= MAX_FUTURE_MS,
    )
    .toSorted((a, b) => b.at - a.at);
  return [newest ?? freshObservation(dir, inventory, now), ...older];
}
