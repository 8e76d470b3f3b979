/**
 * heartbeat.json: the latest calls to the heartbeat monitor. Shared by all runs on this host; if the file is lost, the
 * monitor gets one extra call.
 */

import { join } from 'node:path';
import * as z from 'zod';
import { StateError } from '../../util/errors.ts';
import { DurableJson } from '../directory/durable.ts';

const HeartbeatRecord = z.object({
  version: z.literal(1),
  /** Times of the last calls, epoch ms, newest last. */
  calls: z.array(z.number()),
  /** The last message that the monitor has received; null: the last call did not reach it. */
  heard: z.enum(['done', 'fail']).nullable(),
});
export type HeartbeatRecord = Omit<z.infer<typeof HeartbeatRecord>, 'version'>;

function heartbeatFile(dir: string): DurableJson<z.infer<typeof HeartbeatRecord>> {
  return new DurableJson(join(dir, 'heartbeat.json'), {
    schema: HeartbeatRecord,
    version: 1,
    isCache: true,
    ifDamaged: 'absent',
    what: 'heartbeat file',
    advice: 'move the file away; nothing is lost',
    indent: 0,
  });
}

/** `dir`: the directory for host-local files. Returns null if the record is missing or unreadable. */
export function readHeartbeatRecord(dir: string): HeartbeatRecord | null {
  try {
    return heartbeatFile(dir).read();
  } catch (error) {
    if (error instanceof StateError) return null;
    throw error;
  }
}

/**
 * Records the calls. A full disk must not stop the heartbeat: if they can't be recorded, the monitor is called again.
 */
export function writeHeartbeatRecord(dir: string, record: HeartbeatRecord): void {
  try {
    heartbeatFile(dir).write({ ...record, version: 1 });
  } catch (error) {
    if (!(error instanceof StateError)) throw error;
  }
}
