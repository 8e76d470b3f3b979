/** lost-calls.json: the calls that may still occupy an API worker. Commands that never write the state add to it too. */

import { join } from 'node:path';
import * as z from 'zod';
import { LostCall, type LostCalls } from '../../model/cluster/lost-call.ts';
import type { Clock } from '../../util/clock.ts';
import { rethrowUnlessExpected } from '../../util/errors.ts';
import { getOwn } from '../../util/lists.ts';
import { DurableJson } from '../directory/durable.ts';
import { withLock } from '../lock/lock.ts';

const CallsFile = z.object({ version: z.literal(1), clusters: z.record(z.string(), z.array(LostCall)) });

/** An unusable state directory has its own alert, and must not fail a read. The calls are then kept in memory. */
export function openLostCalls(dir: string, cluster: string, clock: Clock): LostCalls {
  const file = new DurableJson(join(dir, 'lost-calls.json'), {
    schema: CallsFile,
    version: 1,
    ifDamaged: 'absent',
    what: 'list of unanswered calls',
    advice: 'move the file away',
  });
  let unsaved: LostCall[] | null = null;
  const read = (): readonly LostCall[] => {
    try {
      return unsaved ?? getOwn(file.peek()?.clusters ?? {}, cluster) ?? [];
    } catch (error) {
      rethrowUnlessExpected(error, undefined);
      return [];
    }
  };
  return {
    read,
    async update(next) {
      try {
        await withLock(dir, { clock }, (assertHeld) =>
          file.write(
            { version: 1, clusters: { ...file.peek()?.clusters, [cluster]: next(read()) } },
            assertHeld,
          ),
        );
        unsaved = null;
      } catch (error) {
        rethrowUnlessExpected(error, undefined);
        unsaved = next(read());
      }
    },
  };
}
