/**
 * Carries out the decisions of a run: by priority, and as many at the same time as the limits allow. Each one begins when its
 * turn comes, and is checked again then (preflight), however old the decision is.
 */
import type { Decision } from '../../model/decision.ts';
import { LockedError, messageOf } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { ActContext } from '../operation/context.ts';
import { beginOperation } from '../failover/execute.ts';
import { QueuedError, waitForSlotChange, whyQueued } from '../operation/restore-slot.ts';

interface DueAction {
  readonly guest: ProtectedGuest;
  readonly decision: Decision;
}

/**
 * Begins the decisions, and carries them out at the same time with `carry` (undefined: in processes of their own). If one does
 * not get its turn while an operation of this run goes on, nor within `waitMs`, it is left to the next run. When all have
 * ended, it throws the first of their errors; after an error nothing new is begun.
 */
export async function executeDecisions(
  context: ActContext,
  decisions: readonly Decision[],
  execute: (op: Operation) => Promise<void> | undefined,
  { waitMs = 0 }: { readonly waitMs?: number } = {},
): Promise<void> {
  const { clock } = context.runtime;
  const until = clock.now() + waitMs;
  const running = new Set<Promise<void>>();
  const errors: unknown[] = [];
  const reported = new Set<string>();
  const ownIds = new Set<string>();
  const begun = (op: Operation): void => {
    ownIds.add(op.id);
    const run = execute(op)
      ?.catch((error: unknown) => void errors.push(error))
      .finally(() => void (run !== undefined && running.delete(run)));
    if (run !== undefined) running.add(run);
  };
  let waiting = decisions.flatMap((decision) => dueActions(context, decision));
  try {
    for (;;) {
      waiting = await beginAll(context, waiting, begun);
      if (waiting.length === 0 || (running.size === 0 && clock.now() >= until)) break;
      const active = reportWaiting(context, waiting, reported, 'it begins when that is over');
      await waitForSlotChange(
        context,
        active.every(({ id }) => ownIds.has(id)),
      );
      if (errors.length > 0) break;
    }
  } catch (error) {
    await Promise.all(running);
    reportOtherOutcomes(context, errors);
    // The error of the interrupted operation says more than the interruption alone.
    throw errors[0] ?? error;
  }
  await Promise.all(running);
  reportOtherOutcomes(context, errors);
  if (errors.length > 0) throw errors[0];
  reportWaiting(context, waiting, reported, 'the next run goes on');
}

/** Tells people how the other operations ended, since only the first error can be thrown. */
export function reportOtherOutcomes({ reporter }: ActContext, errors: readonly unknown[]): void {
  for (const error of errors.slice(1))
    reporter.report({ kind: 'note', level: 'warn', container: null, text: messageOf(error) });
}

function dueActions({ inventory }: ActContext, decision: Decision): DueAction[] {
  const guest = inventory.guests[decision.container];
  const acts = decision.kind === 'failover' || decision.kind === 'start' || decision.kind === 'restart';
  return guest === undefined || !acts ? [] : [{ guest, decision }];
}

/** Begins the decisions whose turn it is, in order. Returns those that have to wait. */
async function beginAll(
  context: ActContext,
  due: readonly DueAction[],
  begun: (op: Operation) => void,
): Promise<DueAction[]> {
  const { operations, reporter } = context;
  const waiting: DueAction[] = [];
  let active = operations.running();
  for (const action of due) {
    const { guest, decision } = action;
    const isBusy = active.some((op) => op.container === guest.name);
    if (!isBusy && decision.action !== null && whyQueued(context, decision.action, active) !== null) {
      waiting.push(action);
      continue;
    }
    try {
      begun(await beginOperation(context, action));
      active = operations.running();
    } catch (error) {
      // Another run has just taken that turn.
      if (error instanceof QueuedError) waiting.push(action);
      // Another runner was faster. That is normal, and it goes on with the work.
      else if (error instanceof LockedError)
        reporter.report({ kind: 'note', level: 'info', container: guest.name, text: messageOf(error) });
      else throw error;
    }
  }
  return waiting;
}

/** Tells people once what each decision waits for. Returns the operations under way that it used for that. */
function reportWaiting(
  context: ActContext,
  waiting: readonly DueAction[],
  reported: Set<string>,
  then: string,
): readonly Operation[] {
  const active = context.operations.running();
  for (const { guest, decision } of waiting) {
    if (reported.has(guest.name) || decision.action === null) continue;
    reported.add(guest.name);
    const why = whyQueued(context, decision.action, active) ?? 'another run was quicker';
    const text = `waits for its turn: ${why}; ${then}`;
    context.reporter.report({ kind: 'note', level: 'info', container: guest.name, text });
  }
  return active;
}
