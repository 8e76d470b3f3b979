/** Lets a container run on until its node can make its backup. A node makes one backup at a time, and the others may wait for hours. */
import { ctOrVm } from '../../model/guest-kind.ts';
import { waitingFor } from '../../waits.ts';
import type { FailoverAction, Incarnation } from '../../model/decision.ts';
import { dumpText } from '../../decide/backups/one-at-a-time.ts';
import { BlockedError, messageOf, PveError, rethrowUnlessRequestFailed } from '../../errors.ts';
import type { Operation } from '../../model/operation.ts';
import { hasBegun, phaseOf } from '../../model/phase.ts';
import { formatDuration } from '../../units.ts';
import { Cancelled } from '../operation/outcome.ts';
import { progressOf } from '../operation/progress.ts';
import { inOrder, isAlive } from '../operation/restore-slot.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';

/** The name of the step, which is in the journal only if the operation has to wait. */
const WAIT = 'wait for backup';
const LOOK_EVERY_MS = 5_000;
/** How often a waiting move checks whether it is still wanted. */
const LOOK_AGAIN_MS = 60_000;
/** How long Proxmox VE itself lets a backup wait for another one. */
const WAIT_MAX_MS = 3 * 3_600_000;

/**
 * Waits until the node of a living source has no other backup to make. `look` is called now and then meanwhile, and throws when
 * the move must not be done any more. Throws Cancelled when nobody is there to wait: the next run decides anew.
 */
export async function untilItIsNext(
  context: OperationContext,
  action: FailoverAction,
  look: () => Promise<unknown>,
): Promise<void> {
  const { op } = context;
  if (!isBackedUpFirst(action) || hasBegun(op, 'stopSource')) return;
  const why = await whatIsBefore(context, action.from).catch((error: unknown) =>
    unlessAnswered(error, context),
  );
  if (why === null) return;
  if (action.mode === 'automatic') throw new Cancelled(`not to be done now: ${why}`);
  if (op.steps.some(({ name }) => name === WAIT))
    throw new Cancelled(`it was interrupted while it waited, and ${why}: nothing has been stopped`);
  context.teller.tell({
    kind: 'note',
    level: 'info',
    container: op.container,
    text: `${why}, and a node makes one at a time: ${ctOrVm(action.from)} runs on until it is next`,
  });
  await runStep(context, { name: WAIT, run: (c) => wait(c, action.from, look) });
}

async function wait(
  context: OperationContext,
  from: Incarnation,
  look: () => Promise<unknown>,
): Promise<string> {
  const { op, teller, signal } = context;
  const { clock } = context.runtime;
  const begun = clock.now();
  let lookedAt = begun;
  for (;;) {
    const why = await whatIsBefore(context, from).catch(async (error: unknown) => {
      rethrowUnlessRequestFailed(error, signal);
      await look();
      return messageOf(error);
    });
    const elapsedMs = clock.now() - begun;
    if (why === null)
      return `${ctOrVm(from)} ran on for ${formatDuration(elapsedMs)}, until other backups were done`;
    if (elapsedMs >= WAIT_MAX_MS)
      throw new Cancelled(`its turn has not come within ${formatDuration(WAIT_MAX_MS)}: ${why}`);
    const progress = progressOf({ elapsedMs, expectedMs: null, doing: why });
    teller.tell({
      kind: 'step-progress',
      operation: op.id,
      container: op.container,
      step: WAIT,
      ...progress,
    });
    if (clock.now() - lookedAt >= LOOK_AGAIN_MS) {
      await look();
      lookedAt = clock.now();
    }
    await waitingFor(`the backup that ${from.node} makes`, clock.sleep(LOOK_EVERY_MS, signal));
  }
}

/** Checks right before the stop that no other backup has begun meanwhile. Throws BlockedError. */
export async function demandThatItIsNext(context: OperationContext, action: FailoverAction): Promise<void> {
  if (!isBackedUpFirst(action)) return;
  const why = await whatIsBefore(context, action.from).catch((error: unknown) =>
    unlessAnswered(error, context),
  );
  if (why !== null)
    throw new BlockedError(
      `${ctOrVm(action.from)} is not stopped, because its backup would have to wait: ${why}`,
    );
}

/** Whether PVE has refused a backup that must not wait, since another one is running. */
export function isBehindAnother(error: unknown): boolean {
  return error instanceof PveError && error.message.includes("can't acquire lock '/var/run/vzdump.lock'");
}

function isBackedUpFirst({ sourceAlive, volid }: FailoverAction): boolean {
  return sourceAlive && volid === null;
}

function unlessAnswered(error: unknown, { signal }: OperationContext): null {
  rethrowUnlessRequestFailed(error, signal);
  return null;
}

/** Names the backup that comes before that of `from` on its node; null: there is none. Throws PveError when the node can't be asked. */
async function whatIsBefore(context: OperationContext, from: Incarnation): Promise<string | null> {
  const { apis, operations, signal } = context;
  const { cluster, node } = from;
  const other = operations.running().find((one) => isBefore(context, from, one));
  if (other !== undefined) return `${other.container} is being moved away from ${node}`;
  const [task] = (await apis.get(cluster)?.runningTasks(node, 'vzdump', { signal })) ?? [];
  if (task === undefined) return null;
  return dumpText({ node, guest: task.id });
}

/** Whether another operation of ours, begun before this one, stops and backs up a container of that node. */
function isBefore({ op, runtime }: OperationContext, from: Incarnation, one: Operation): boolean {
  const { action, steps } = one;
  return (
    one.id !== op.id &&
    phaseOf(one) !== 'rolling-back' &&
    isAlive(one, runtime.clock.now()) &&
    action !== null &&
    isBackedUpFirst(action) &&
    action.from.cluster === from.cluster &&
    action.from.node === from.node &&
    !steps.some((step) => step.name === 'backup source' && step.status === 'done') &&
    inOrder(one, op) < 0
  );
}
