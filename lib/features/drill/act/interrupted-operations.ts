/** Cleans up after operations beside the running originals (tests, standbys) that were cut off. */
import { messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';
import type { Target } from '../../../model/inventory/inventory.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { Operation } from '../../../model/operation.ts';
import type { OperationStore } from '../../../state/operations.ts';
import { guestFromJournal } from '../../../act/operation/journal-guest.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import type { OperationContext } from '../../../act/operation/steps.ts';

/** The latest look, and the containers that people have put a brake on. */
export interface CleanupScope {
  readonly observation: Observation;
  readonly isHeld: (guest: string) => boolean;
}

/**
 * Lets `clear` end each operation of `store` whose owner is dead. `clear` returns null, or why it has to wait: that troubles no
 * container, and the next run tries again. With `seen`, nothing waits for a silent node.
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

/** Whether a node is silent. One that has been removed from its cluster is not waited for. */
function isNodeUnreachable({ clusters }: Observation, { cluster, node }: Target): boolean {
  const view = clusters[cluster];
  const there = view?.nodes.find(({ name }) => name === node);
  return view?.quorate !== true || (there !== undefined && there.apiAnswers !== true);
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
