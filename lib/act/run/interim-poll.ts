/** A poll beside a run that waits for a slow storage or check. It counts failures, and leaves all decisions to runs. */

import { openCheckSchedule } from '../../observe/checks/schedule.ts';
import { observe } from '../../observe/observe.ts';
import type { ActContext } from '../operation/context.ts';
import { watchConfirmedNodes } from '../operation/extend-confirmation.ts';
import { busyGuests } from '../operation/running.ts';
import { applyObservation } from './update-state.ts';

export async function pollInterim(context: ActContext, everyMs: number): Promise<void> {
  const { inventory, apis, runtime, signal, timeouts } = context;
  const state = context.state.read();
  const { moving } = busyGuests(context);
  const schedule = openCheckSchedule(
    context.state.local,
    { inventory, state },
    { now: runtime.clock.now(), everyMs },
  );
  const input = { inventory, state, apis, runtime, signal, timeouts, knownResults: schedule.known };
  const observation = await observe({ ...input, backups: false });
  // With a standby, the grace period depends on the backups.
  const probes = Object.fromEntries(
    Object.entries(observation.probes).filter(([name]) => inventory.guests[name]?.standby === undefined),
  );
  await applyObservation(context, { ...observation, probes }, { count: true, everyMs, moving });
  await watchConfirmedNodes(context, observation);
  schedule.record(probes);
}
