/** Cleans up after interrupted operations that run alongside the originals (tests, standbys). */

import type { ActContext } from '../../../act/operation/context.ts';
import { guestFromJournal } from '../../../act/operation/journal-guest.ts';
import type { OperationContext } from '../../../act/operation/steps.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { Target } from '../../../model/inventory/inventory.ts';
import type { Operation } from '../../../model/operation.ts';
import type { OperationStore } from '../../../state/operations.ts';
import { messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';

/** The latest observation, and which guests are paused or in maintenance. */
export interface CleanupScope {
  readonly observation: Observation;
  readonly isHeld: (guest: string) => boolean;
}

/**
 * Calls `clear` to end each operation in `store` whose owner process is gone. `clear` returns null, or why it must
 * wait; that affects no guest, and the next run retries. With `seen`, operations on unreachable nodes are skipped.
 */
export async function cleanUpInterrupted(
  context: ActContext,
  store: OperationStore,
  clear: (own: OperationContext) => Promise<string | null>,
  seen?: CleanupScope,
): Promise<void> {
  const canWait = ({ container, data: { target } }: Operation): boolean =>
    seen !== undefined &&
    (seen.isHeld(container) || (target !== null && isNodeUnreachable(seen.observation, target)));
  const { operations, problems } = store.list();
  for (const { message: text, container } of problems)
    context.reporter.report({ kind: 'note', level: 'warn', container, text });
  const interrupted = operations.filter((op) => op.status === 'running' && !canWait(op));
  await Promise.all(interrupted.map((op) => cleanUpOperation({ ...context, operations: store }, op, clear)));
}

/** False for a node that has been removed from its cluster, so that nothing waits for it. */
function isNodeUnreachable({ clusters }: Observation, { cluster, node }: Target): boolean {
  const view = clusters[cluster];
  const nodeView = view?.nodes.find(({ name }) => name === node);
  return view?.quorate !== true || (nodeView !== undefined && nodeView.apiAnswers !== true);
}

async function cleanUpOperation(
  context: ActContext,
  op: Operation,
  clear: (own: OperationContext) => Promise<string | null>,
): Promise<void> {
  const { operations, reporter, signal } = context;
  const { container } = op;
  try {
    if (!operations.claim(op)) return;
    const left = await clear({ ...context, op, guest: guestFromJournal(op) });
    if (left !== null) reporter.report({ kind: 'note', level: 'debug', container, text: left });
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    reporter.report({ kind: 'note', level: 'warn', container, text: messageOf(error) });
  }
}
