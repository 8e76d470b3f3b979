/** Records what the task logs show about old copies, before their nodes drop those tasks. */

import { copiesOf } from '../../decide/copies/find-copies.ts';
import { copyKey } from '../../decide/copies/names.ts';
import type { LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Handover } from '../../model/copies/handover.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { HOUR_MS } from '../../util/units.ts';
import { readHistory } from '../copy/unique-data.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import type { OperationContext } from '../operation/steps.ts';

/** A node keeps at least 500 tasks, which ten five-minute jobs create in this time. */
const INTERVAL_MS = 4 * HOUR_MS;

/** Handles one guest per run. */
export async function recordDueHandovers(context: ActContext, observation: Observation): Promise<void> {
  const { inventory, runtime, state } = context;
  const now = runtime.clock.now();
  const { containers } = state.read();
  for (const guest of Object.values(inventory.guests)) {
    const record = containers[guest.name];
    if (record?.current == null || record.current.epoch === 0 || record.verdict?.kind !== 'healthy') continue;
    if (Math.abs(now - (record.handovers?.readAt ?? record.current.since)) < INTERVAL_MS) continue;
    const copies = copiesOf(guest, observation, record);
    if (copies.superseded.length > 0 && copies.problems.length === 0)
      return recordHandovers(context, { guest, copies, observation });
  }
}

/** A failback replaces a retired guest, whose lineage line may link older copies to the current one. */
export async function recordBeforeOverwrite(
  context: OperationContext,
  { ownVmid }: FailoverAction,
): Promise<void> {
  if ((ownVmid?.over?.epoch ?? 0) === 0) return;
  const { guest, state } = context;
  const observation = await observeGuestFresh(context, guest, { services: false, placement: false });
  const copies = copiesOf(guest, observation, state.read().containers[guest.name]);
  if (copies.superseded.length > 1 && copies.problems.length === 0)
    await recordHandovers(context, { guest, copies, observation });
}

/** A record that cannot be renewed stays as it is. */
export async function recordHandovers(
  context: ActContext,
  { guest, copies, observation }: Pick<LeftoverInput, 'guest' | 'copies' | 'observation'>,
): Promise<void> {
  const { runtime, state, reporter, signal } = context;
  const found: Record<string, Handover> = {};
  for (const old of copies.superseded) {
    const key = copyKey(old, guest.cluster);
    const before = state.read().containers[guest.name]?.handovers?.copies[key];
    if (before !== undefined) found[key] = before;
    if (!apiResponds(observation.clusters[old.cluster], old.node)) continue;
    try {
      const history = await readHistory(context, { guest, copies, observation }, old);
      if ('seenUntil' in history) found[key] = history;
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      reporter.report({ kind: 'note', level: 'debug', container: guest.name, text: messageOf(error) });
    }
  }
  await state.update((s) => {
    const own = s.containers[guest.name];
    if (own !== undefined) own.handovers = { readAt: runtime.clock.now(), copies: found };
  });
}
