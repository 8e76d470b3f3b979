/** Starts guests, after a boot or a failover, in the order in which their node would have started them (`startup`). */

import { BOOT_ORDER_WAIT_MAX_MS, startsBefore } from '../../../decide/placement/boot-order.ts';
import { isTask } from '../../../model/cluster/guest-kind.ts';
import { plannedSource } from '../../../model/copies/copy-source.ts';
import type { FailoverAction } from '../../../model/decision.ts';
import type { Operation } from '../../../model/operation.ts';
import { hasCopy, phaseOf } from '../../../model/phase.ts';
import { listed } from '../../../util/text.ts';
import { formatDuration } from '../../../util/units.ts';
import { waitingFor } from '../../../util/waits.ts';
import { priorityOf } from '../../operation/restore-slot.ts';
import { runStep, type OperationContext, type Step } from '../../operation/steps.ts';
import { mayWaitFor } from './dependencies.ts';
import { watchOnbootGuests } from './onboot-guests.ts';

const STEP = 'wait for boot order';
const POLL_INTERVAL_MS = 1_000;

/** Returns when the wait ended (epoch ms), or 0 if there was none. */
export async function waitForBootOrder(context: OperationContext): Promise<number> {
  const { op, runtime, signal } = context;
  const { action } = op;
  const waited = () => op.steps.find(({ name }) => name === STEP);
  // A standby exists to start at once, and a guest that is moved from an online node leaves the others running.
  if (action !== null && (action.sourceAlive || !plannedSource(action).restores)) return 0;
  const earlierOnboot = watchOnbootGuests(context);
  const earlier = async (): Promise<string[]> => [
    ...earlierGuests(context).map(({ container }) => container),
    ...(await earlierOnboot()),
  ];
  if (waited() === undefined && (await earlier()).length === 0) return 0;
  await runStep(context, {
    name: STEP,
    async run(_, { startedAt }) {
      let since = startedAt;
      for (;;) {
        // The restore of an earlier guest has its own limit.
        if (earlierGuests(context).some((other) => other.kind === 'failover' && !hasCopy(other)))
          since = runtime.clock.now();
        const names = listed(await earlier());
        const ms = runtime.clock.now() - startedAt;
        if (names === '') return `waited ${formatDuration(ms)} for guests that start first (startup)`;
        if (runtime.clock.now() - since >= BOOT_ORDER_WAIT_MAX_MS)
          return `continuing without ${names} after ${formatDuration(ms)}`;
        await waitingFor(`${names} to start`, runtime.clock.sleep(POLL_INTERVAL_MS, signal));
      }
    },
  });
  return waited()?.endedAt ?? 0;
}

/** Keeps later guests waiting for the `up` delay of a guest that was started after a boot, as Proxmox VE does. */
export function startupDelaySteps({ kind, data }: Operation): Step[] {
  if (kind !== 'start') return [];
  const ms = Math.min((data.autostart?.startup?.up ?? 0) * 1000, BOOT_ORDER_WAIT_MAX_MS);
  const run: Step['run'] = async ({ runtime, signal }) => {
    await waitingFor('the startup delay', runtime.clock.sleep(ms, signal));
    return `waited ${formatDuration(ms)} (startup)`;
  };
  return ms > 0 ? [{ name: 'wait for startup delay', run }] : [];
}

/** The node whose order applies, and the guest's place in it; null: the operation follows no order. */
function positionOf({ kind, action, data }: Operation): Pick<FailoverAction, 'from' | 'startup'> | null {
  if (kind !== 'start') return action;
  const { autostart, inPlace } = data;
  return autostart === undefined || inPlace === null ? action : { from: inPlace, startup: autostart.startup };
}

function earlierGuests(context: OperationContext): Operation[] {
  const { op, operations, runtime } = context;
  const own = positionOf(op);
  if (own === null) return [];
  const { from, startup } = own;
  const now = runtime.clock.now();
  return operations.running().filter((other) => {
    const position = other.kind === op.kind ? positionOf(other) : null;
    if (position?.from.cluster !== from.cluster || position.from.node !== from.node) return false;
    const startedAt = other.steps.findLast(({ task }) => isTask(task, 'start'))?.task?.endedAt ?? Infinity;
    return (
      startsBefore(
        { priority: priorityOf(other), startup: position.startup },
        { priority: priorityOf(op), startup },
      ) &&
      now < startedAt + (position.startup?.up ?? 0) * 1000 &&
      phaseOf(other) !== 'verified' &&
      mayWaitFor(context, other, now)
    );
  });
}
