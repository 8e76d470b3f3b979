/** One run of check-and-failover. */

import {
  actOnDecisions,
  checkGuests,
  decideOnGuests,
  resultOf,
  type DecidedPoll,
  type RunOptions,
  type RunResult,
} from '../../act/check-and-failover.ts';
import { trackOperations, whileResuming } from '../../act/run/operations.ts';
import { isQueued } from '../../decide/gate.ts';
import { internalProblem } from '../../decide/view-problems.ts';
import { watchForRepair } from '../../state/lone-record.ts';
import { inventoryAlerts } from '../../tell/notify/broken-inventory.ts';
import {
  hostOf,
  recoverOperationNotices,
  sendAlerts,
  sendInventoryAlerts,
} from '../../tell/notify/send-alerts.ts';
import { settleWithCluster } from '../local-record.ts';
import type { Session } from '../session.ts';
import { handOver, waitForTakeOver } from './handover.ts';
import { keepHouse, type HousekeepingTask } from './housekeeping.ts';
import { runIsolated } from './run-isolated.ts';
import type { Turn } from './series.ts';

/** Alerts wait this long for the housekeeping, so that its findings usually share their message. */
const ALERT_WAIT_MS = 2_000;

/** Checks the services and the cluster, decides, acts and notifies. Rejects only if there is no result at all. */
export async function runOnce(
  session: Session,
  options: RunOptions & { readonly turn: Turn },
  tasks: readonly HousekeepingTask[],
): Promise<RunResult & { readonly hasHandedOver: boolean }> {
  const { turn } = options;
  const operations = trackOperations(session, options.detach);
  const poll = async ({ count }: { readonly count: boolean }): Promise<DecidedPoll> => {
    const wasReplaced = watchForRepair(session.state);
    let checked = await checkGuests(session, options, count);
    // The config database was replaced during that poll, so its findings would be false, and their advice harmful.
    if (!options.dryRun && wasReplaced()) {
      await settleWithCluster(session);
      checked = await checkGuests(session, options, false);
    }
    const decided = await decideOnGuests(session, options, checked);
    if (!options.dryRun) await actOnDecisions(session, decided, operations.execute);
    return decided;
  };
  if (options.dryRun)
    return { ...resultOf(session, await poll({ count: false }), operations), hasHandedOver: false };
  if (session.isolation !== null)
    return { ...(await runIsolated(session, session.isolation, options, tasks)), hasHandedOver: false };

  const errors = await prepare(session);
  // A lease names only the process, so it does not keep this run from taking an operation of the earlier one.
  const resumable = session.operations
    .running()
    .filter((op) => !(turn.overlaps && session.operations.hasOwner(op)));
  const counted = await whileResuming(session, resumable, operations.execute, () => poll({ count: true }));
  // Guests that were queued behind a resumed operation do not wait for the next run, which may be a long time away.
  const hasQueueMoved = operations.outcomes.length > 0 && counted.decisions.some(isQueued);
  const result = resultOf(session, hasQueueMoved ? await poll({ count: false }) : counted, operations);
  errors.push(...(await handOver(session, operations.setAside, result.decisions)));
  turn.markActed();

  const isFull = options.only === undefined;
  const housekeeping = (): Promise<string[]> => keepHouse(session, tasks, { result, counted, isFull, turn });
  // A run that polls only some guests knows nothing about the alerts of the others.
  errors.push(...(await (isFull ? notifyAround(session, result, turn, housekeeping) : housekeeping())));
  await waitForTakeOver(session, operations.setAside);
  return {
    ...result,
    state: session.state.read(),
    problems: [...result.problems, ...[...new Set(errors)].map(internalProblem)],
    hasHandedOver: operations.setAside.length > 0,
  };
}

/** Queues the notices that need no poll, and returns any errors. Throws if this host may not write the state. */
async function prepare(session: Session): Promise<string[]> {
  const { inventory, operations, notifier, runtime, state, signal } = session;
  recoverOperationNotices(session, operations.recent().operations);
  const errors = await sendInventoryAlerts(session, inventoryAlerts(inventory, hostOf(runtime)));
  if (session.broken !== null) void notifier.flush(signal);
  // Without quorum another host must act.
  state.assertWritable();
  return errors;
}

/** Sends the poll's alerts before the housekeeping, and its findings afterwards. Returns the errors of all three. */
async function notifyAround(
  session: Session,
  result: RunResult,
  turn: Turn,
  housekeeping: () => Promise<string[]>,
): Promise<string[]> {
  const { notifier, operations, runtime, state, signal } = session;
  const running = operations.running();
  const { decisions, findings, problems } = result;
  // Otherwise only reminders can be due, and the housekeeping may find that their cause is gone.
  // A retry is compared with the stored alerts, so those must be current too.
  const isUrgent =
    findings.length + problems.length + notifier.undelivered().length > 0 ||
    decisions.some(({ kind }) => kind !== 'none');
  const errors = isUrgent ? await sendAlerts(session, result, running) : [];
  const alerted = isUrgent ? state.read() : null;
  const finished = new AbortController();
  void runtime.clock.sleep(ALERT_WAIT_MS, finished.signal).then(
    () => notifier.flush(signal),
    () => undefined,
  );
  errors.push(...(await housekeeping().finally(() => finished.abort())));
  const after = state.read();
  // An outdated observation would resolve the alerts of the later run.
  if (after !== alerted && !turn.isOvertaken())
    errors.push(...(await sendAlerts(session, { ...result, state: after }, running)));
  return errors;
}
