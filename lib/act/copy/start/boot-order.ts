/** Starts the copies of a failed node's guests in the order in which that node would have started them (`startup`). */
import { BOOT_ORDER_WAIT_MAX_MS, startsBefore } from '../../../decide/target/boot-order.ts';
import { isTask } from '../../../model/cluster/guest-kind.ts';
import type { FailoverAction } from '../../../model/decision.ts';
import type { Operation } from '../../../model/operation.ts';
import { phaseOf } from '../../../model/phase.ts';
import { listed } from '../../../util/text.ts';
import { formatDuration } from '../../../util/units.ts';
import { waitingFor } from '../../../util/waits.ts';
import { priorityOf } from '../../operation/restore-slot.ts';
import { runStep, type OperationContext } from '../../operation/steps.ts';
import { mayWaitFor } from './dependencies.ts';
import { plannedSource } from '../../../model/copies/copy-source.ts';

const STEP = 'wait for boot order';
const POLL_INTERVAL_MS = 1_000;

/** Returns when the wait ended (epoch ms), or 0 if there was none. */
export async function waitForBootOrder(context: OperationContext, action: FailoverAction): Promise<number> {
  const { op, runtime, signal } = context;
  const waited = () => op.steps.find(({ name }) => name === STEP);
  // A standby exists to start at once, and a guest that is moved from an online node leaves the others running.
  if (action.sourceAlive || !plannedSource(action).restores) return 0;
  if (waited() === undefined && earlierGuests(context, action).length === 0) return 0;
  await runStep(context, {
    name: STEP,
    async run(_, { startedAt }) {
      for (;;) {
        const names = listed(earlierGuests(context, action).map(({ container }) => container));
        const ms = runtime.clock.now() - startedAt;
        if (names === '') return `waited ${formatDuration(ms)} for guests that start first (startup)`;
        if (ms >= BOOT_ORDER_WAIT_MAX_MS) return `continuing without ${names} after ${formatDuration(ms)}`;
        await waitingFor(`${names} to start`, runtime.clock.sleep(POLL_INTERVAL_MS, signal));
      }
    },
  });
  return waited()?.endedAt ?? 0;
}

function earlierGuests(context: OperationContext, { from, startup }: FailoverAction): Operation[] {
  const { op, operations, runtime } = context;
  const now = runtime.clock.now();
  return operations.running().filter((other) => {
    const { action, steps } = other;
    if (action?.from.cluster !== from.cluster || action.from.node !== from.node) return false;
    const startedAt = steps.findLast(({ task }) => isTask(task, 'start'))?.task?.endedAt ?? Infinity;
    return (
      startsBefore(
        { priority: priorityOf(other), startup: action.startup },
        { priority: priorityOf(op), startup },
      ) &&
      now < startedAt + (action.startup?.up ?? 0) * 1000 &&
      phaseOf(other) !== 'verified' &&
      mayWaitFor(context, other, now)
    );
  });
}
