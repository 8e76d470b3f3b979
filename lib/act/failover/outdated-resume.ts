/**
 * Ends an interrupted failover that resumes on an outdated view or journal. Neither knows its copy, so the remaining
 * steps would fail as if the target were at fault, and the copy's newer data would be given up.
 */

import { copyName } from '../../decide/copies/names.ts';
import { nodesThatMissedFailover, outdatedText } from '../../decide/copies/outdated-view.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { phaseOf } from '../../model/phase.ts';
import { emptyGuestState } from '../../model/state/empty-state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { advice } from '../../util/advice.ts';
import { resultingCopy } from '../operation/end.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import type { OperationOutcome } from '../operation/outcome.ts';
import type { OperationContext } from '../operation/steps.ts';

/** Returns null if the failover can continue. */
export async function endIfOutdated(
  context: OperationContext,
  action: FailoverAction,
): Promise<OperationOutcome | null> {
  return (await endOnOutdatedJournal(context, action)) ?? endOnOutdatedView(context, action);
}

/** Records the copy as the current one, so that the following runs recognize the view too, and advise how to recover. */
async function endOnOutdatedView(
  context: OperationContext,
  { from, sourceAlive }: FailoverAction,
): Promise<OperationOutcome | null> {
  const { op, guest, state } = context;
  const phase = phaseOf(op);
  const current = resultingCopy(op);
  if (current === null || (phase !== 'starting' && phase !== 'verified')) return null;
  const before = state.read();
  const missed = new Set(nodesThatMissedFailover({ ...before.containers[guest.name], current }, before));
  // A poll may have seen the failed node since, and then the state no longer shows that it was offline.
  if (!sourceAlive && from.cluster === current.cluster) missed.add(from.node);
  if (missed.size === 0) return null;
  const assumed = { current, missedBy: { epoch: current.epoch, nodes: [...missed] } };
  const seen = await observeGuestFresh(context, guest, { backups: false, services: false, assumed });
  const view = seen.clusters[current.cluster];
  const entry = outdatedCopy(seen, current);
  if (view === undefined || entry === undefined) return null;
  await state.update((s) => {
    s.containers[guest.name] = { ...(s.containers[guest.name] ?? emptyGuestState()), ...assumed };
  });
  return cannotComplete(context, outdatedText(view, entry));
}

/** A node's own record can keep a copy whose start a power cut has taken from the journal. */
async function endOnOutdatedJournal(
  context: OperationContext,
  { from }: FailoverAction,
): Promise<OperationOutcome | null> {
  const { op, guest, state } = context;
  const { back, live, started } = op.data;
  const current = state.read().containers[guest.name]?.current;
  if (current?.operation !== op.id || current.epoch <= (back ?? live ?? from).epoch) return null;
  // The withdrawn start of a later attempt leaves no live copy in the journal either.
  if ((back ?? live) === null && started.includes(current.vmid)) return null;
  await state.update(({ containers: { [guest.name]: record } }) => {
    if (record !== undefined) record.unfinished = op.id;
  });
  return cannotComplete(context, `its journal has lost the start of ${copyName(current)} in a power cut`);
}

function cannotComplete({ guest }: OperationContext, why: string): OperationOutcome {
  return {
    status: 'failed',
    text: `it cannot be completed, because ${why}`,
    next: advice`${toRun(proxwarden('status', guest.name))} to see how to recover`,
  };
}
