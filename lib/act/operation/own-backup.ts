/** Lets a planned move wait for a backup that ProxWarden is making of the guest. */

import { lastProgressAt } from '../../decide/times/last-progress.ts';
import type { Operation } from '../../model/operation.ts';
import { livenessOf } from '../../state/lock/owner.ts';
import { pollUntil } from '../../util/poll.ts';
import { HOUR_MS } from '../../util/units.ts';
import type { ActContext } from './context.ts';
import { onlyHandlesBackups } from './lost-backup.ts';
import { refuseBusy } from './running.ts';

const POLL_INTERVAL_MS = 2_000;
const WAIT_MAX_MS = 3 * HOUR_MS;

function isBackingUp(op: Operation): boolean {
  return onlyHandlesBackups(op) || op.steps.some(({ name }) => name === 'backup copy');
}

/** The guest's running backup, which may be the last part of its failover. One without a process would never end. */
export function ownBackupOf({ operations, runtime }: ActContext, guest: string): Operation | undefined {
  const liveness = runtime.runner?.liveness ?? livenessOf;
  return operations
    .running()
    .find((op) => op.container === guest && isBackingUp(op) && liveness(op.lease) !== 'dead');
}

/** Also returns if the backup makes no progress for three hours. The move is then refused because the guest is busy. */
export async function waitForOwnBackup(context: ActContext, guest: string): Promise<void> {
  const { runtime, reporter, signal } = context;
  if (ownBackupOf(context, guest) === undefined) return;
  reporter.report({
    kind: 'note',
    level: 'info',
    container: guest,
    text: 'waiting for its backup to finish',
  });
  const since = runtime.clock.now();
  await pollUntil(runtime.clock, signal, {
    what: `the backup of ${guest}`,
    everyMs: POLL_INTERVAL_MS,
    limitMs: Infinity,
    read: () => ownBackupOf(context, guest),
    isDone: (backup) =>
      backup === undefined || runtime.clock.now() - lastProgressAt([backup], since) >= WAIT_MAX_MS,
  });
}

/** Throws LockedError if the guest has an operation that this move would not wait for. A failover judges a backup once it has seen the node. */
export function refuseBusyMove(
  context: ActContext,
  name: string,
  { isPlanned }: { readonly isPlanned: boolean },
): void {
  const isBackup = isPlanned
    ? ownBackupOf(context, name) !== undefined
    : context.operations.running().some((op) => op.container === name && onlyHandlesBackups(op));
  if (!isBackup) refuseBusy(context, { name });
}
