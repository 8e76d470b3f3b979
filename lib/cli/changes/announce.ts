/** Records and notifies the start or end of a pause or maintenance, which other operators must know of. */

import { InventoryError } from '../../inventory/problems.ts';
import type { ConditionKey } from '../../model/conditions.ts';
import { INTERNAL } from '../../model/internal.ts';
import { memberName, ownMember } from '../../model/inventory/mutual.ts';
import { noticeOf } from '../../tell/notify/events/event-notices.ts';
import { createNotice, type Notice } from '../../tell/notify/facts/notices.ts';
import { messageOf, rethrowUnlessExpected } from '../../util/errors.ts';
import type { Invocation } from '../command.ts';
import type { CommonArgs } from '../locate/directories.ts';
import { recordEvents } from '../open/event-log.ts';
import { withSession } from '../session.ts';
import { printWarnings } from '../terminal/print.ts';
import { operatorName } from './user-name.ts';

interface Change {
  /** Null: a node, or all guests. */
  readonly container: string | null;
  readonly text: string;
  readonly key: ConditionKey;
  readonly isOver: boolean;
}

/**
 * Call this once the change is stored: it applies whatever fails here. `local`: the directory of the event log. A
 * notification that cannot be delivered stays queued for the next run.
 */
export async function announce(
  changes: readonly Change[],
  local: string,
  args: CommonArgs,
  invocation: Invocation,
): Promise<void> {
  if (changes.length === 0) return;
  const { io, runtime, signal } = invocation;
  const at = runtime.clock.now();
  const events = changes.map(({ container, text, ...change }) => ({
    kind: 'brake' as const,
    container,
    text,
    [INTERNAL]: change,
  }));
  recordEvents(
    local,
    events.map((event) => ({ at, ...event })),
    (why) => printWarnings(io, [why]),
  );
  try {
    // With `steps`, an invalid inventory is not reported again.
    const options = { lenient: true, despiteBroken: true, quiet: true, steps: true };
    await withSession(args, invocation, options, (session) => {
      const own = ownMember(session.inventory);
      const scope = own === null ? '' : ` (only on ${memberName(session.inventory, own.cluster)})`;
      // Such as a colleague's clone. Its pause does not reach the runs, and its end resumes nothing.
      const isSeparate = session.state.read().lastRunAt === null;
      session.notifier.add(
        isSeparate
          ? [separateStateNotice(changes, operatorName(runtime.env), at)]
          : events.flatMap((event) => noticeOf({ ...event, text: event.text + scope }, at) ?? []),
      );
    });
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    // A pause works without an inventory, and then there is nobody to notify.
    if (!(error instanceof InventoryError))
      printWarnings(io, [`no notification was sent: ${messageOf(error)}`]);
  }
}

function separateStateNotice(changes: readonly Change[], operator: string, at: number): Notice {
  const title = `${operator} has changed a state that no run has used`;
  const text = `Scheduled runs of another account or host are not affected. In that state: ${changes.map((change) => change.text).join('; ')}`;
  return { ...createNotice(at, 'brake', 'info', null, title, text), isAnswer: true };
}
