/** Remembers ProxWarden's own stops where it shares its user with an operator, whose stops must count as manual. */

import { isTask } from '../../model/cluster/guest-kind.ts';
import type { TaskRecord } from '../../model/operation.ts';
import { parseUpid } from '../../pve/replies/upid.ts';
import type { OperationContext } from './steps.ts';

/** A failover stops its source and each failed copy, each with up to two tasks. */
const KEPT = 8;

/** Call it as soon as the task's ID is known, because its node may fail before the task is seen to end. */
export async function recordOwnStop({ op, state }: OperationContext, task: TaskRecord): Promise<void> {
  const started = isTask(task, 'stop', 'shutdown') ? parseUpid(task.upid ?? '') : null;
  // A token (`user@realm!name`) belongs to ProxWarden alone.
  if (started === null || /@[^@]*!/.test(started.user)) return;
  await state.update(({ containers }) => {
    const record = containers[op.container];
    if (record !== undefined)
      record.ownStops = [...new Set(record.ownStops).add(started.startedAt)].slice(-KEPT);
  });
}
