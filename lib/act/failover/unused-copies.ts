/** Deletes the copies that this outage's failed starts have left on the targets, so that they cannot fill them. */

import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import type { LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import { whyIrreplaceable } from '../../decide/leftovers/unique-data.ts';
import { isBackInThisOutage, unusedCopies } from '../../decide/leftovers/unused-copies.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Copy, FailoverAction } from '../../model/decision.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { StepRecord } from '../../model/operation.ts';
import type { StepNote } from '../../model/step-note.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { waitingFor } from '../../util/waits.ts';
import { removeCopy, type CopyRemoval } from '../copy/remove.ts';
import { readContents } from '../copy/unique-data.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { setConfig } from '../operation/read-back.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';

/** pvestatd reports the free space of a storage every ten seconds. */
const STATISTICS_MS = 15_000;

/** Runs before the preflight, which counts only the space that is free. So a copy that stays never fails this step. */
export async function removeUnusedCopies(context: OperationContext, action: FailoverAction): Promise<void> {
  const { op, state } = context;
  const { from, sourceAlive, volid, target, alternatives } = action;
  if (!sourceAlive || volid !== null || !isBackInThisOutage(from, state.read().containers[op.container]))
    return;
  for (const place of [target, ...alternatives])
    await runStep(context, {
      name: `remove unused copy on ${place.node}`,
      run: (c, r) => remove(c, r, place),
    });
}

async function remove(context: OperationContext, record: StepRecord, place: Target): Promise<StepNote> {
  const { runtime, signal } = context;
  try {
    const copy = unusedCopies(await observeCopies(context)).find((each) => nodeKey(each) === nodeKey(place));
    if (copy === undefined) return { note: `${place.node} has no copy that never ran`, result: 'skipped' };
    const release: CopyRemoval['release'] = async (detail, api) => {
      const why = await whyKept(context, copy);
      if (why === null && detail.protection) await setConfig(context, api, detail, { protection: false });
      return why && `${guestLabel(copy)} is kept: ${why}`;
    };
    const instead = await removeCopy(context, record, { copy, release });
    if (instead !== null) return instead;
    await waitingFor(`${place.node} to report its free space`, runtime.clock.sleep(STATISTICS_MS, signal));
    return `deleted ${guestLabel(copy)} on ${copy.node}, which never ran`;
  } catch (error) {
    rethrowUnlessStepFailed(error, signal);
    return `the copy on ${place.node} is kept: ${messageOf(error)}`;
  }
}

/** Applies the rules of `cleanup` for one copy to fresh reads. */
async function whyKept(context: OperationContext, copy: Copy): Promise<string | null> {
  const seen = await observeCopies(context);
  if (!unusedCopies(seen).some((each) => isSameLocation(each, copy)))
    return 'it has changed, or may have run';
  const contents = await readContents(context, seen, copy, { isOverwrite: false });
  return 'obstacle' in contents ? contents.obstacle : whyIrreplaceable(contents.unique);
}

async function observeCopies(context: OperationContext): Promise<LeftoverInput> {
  const { guest, inventory, runtime } = context;
  const observation = await observeGuestFresh(context, guest);
  const state = context.state.read();
  const copies = copiesOf(guest, observation, state.containers[guest.name]);
  return { guest, copies, observation, inventory, state, now: runtime.clock.now() };
}
