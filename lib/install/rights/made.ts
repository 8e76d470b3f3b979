/** Reads and writes made.json: it lists what `init` has made in clusters, so that `uninstall --cluster` removes that and nothing else. */
import { join } from 'node:path';
import * as z from 'zod';
import type { Clock } from '../../clock.ts';
import { DurableJson } from '../../state/durable.ts';
import { placeOf } from '../../state/folder/place.ts';
import { withLockSync } from '../../state/lock/lock.ts';
import { openState } from '../../state/store.ts';
import type { RightsPlan } from './plan.ts';

const Grant = z.object({ path: z.string(), role: z.string(), who: z.string(), propagate: z.boolean() });
const Made = z.object({
  user: z.string(),
  /** Whether `init` has made the user; false: the user existed. */
  madeUser: z.boolean(),
  tokens: z.array(z.string()),
  /** Epoch ms before which none of the tokens existed; absent: unknown. */
  since: z.number().optional(),
  roles: z.array(z.string()),
  pool: z.boolean(),
  grants: z.array(Grant),
});
export type Made = z.infer<typeof Made>;

const Kept = z.object({ version: z.literal(1), clusters: z.record(z.string(), Made) });
type Kept = z.infer<typeof Kept>;

function fileIn(dir: string): DurableJson<Kept> {
  return new DurableJson(join(dir, 'made.json'), {
    schema: Kept,
    version: 1,
    what: 'record of what init has made in clusters',
    advice: 'move it away: `uninstall --cluster` then removes nothing, all else goes on',
    indent: 2,
  });
}

/** The entries by cluster. `given`: the state folder. Throws StateError. */
export function readMade(given: string): Readonly<Record<string, Made>> {
  return fileIn(placeOf(given).dir).read()?.clusters ?? {};
}

/** Notes what will be made, before that begins. The removal later skips parts that were never made. Throws StateError and LockedError. */
export function noteMade(given: string, clock: Clock, cluster: string, plan: RightsPlan): void {
  change(given, clock, (kept) => {
    const before = kept.clusters[cluster];
    const same = before?.user === plan.user ? before : undefined;
    kept.clusters[cluster] = {
      user: plan.user,
      madeUser: plan.makesUser || same?.madeUser === true,
      tokens: [...(same?.tokens ?? []), ...(plan.token === null ? [] : [plan.token])],
      since: same === undefined ? clock.now() : same.since,
      roles: [
        ...new Set([
          ...(before?.roles ?? []),
          ...plan.roles.filter(({ isNew }) => isNew).map(({ role }) => role),
        ]),
      ],
      pool: plan.makesPool || before?.pool === true,
      grants: [...(before?.grants ?? []), ...plan.grants],
    };
  });
}

/** Forgets a cluster when everything there is removed. Throws StateError and LockedError. */
export function forgetMade(given: string, clock: Clock, cluster: string): void {
  change(given, clock, (kept) => void delete kept.clusters[cluster]);
}

function change(given: string, clock: Clock, by: (kept: Kept) => void): void {
  // This also makes the folder.
  openState(given, { clock }).assertWritable();
  const { dir } = placeOf(given);
  const file = fileIn(dir);
  withLockSync(dir, { clock }, (assertHeld) => {
    const kept = file.read() ?? { version: 1, clusters: {} };
    by(kept);
    file.write(kept, assertHeld);
  });
}
