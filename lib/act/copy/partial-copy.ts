/** Deletes or stops copies that exist next to a running original and are incomplete or no longer needed. */

import { destroyPartialCopyStep } from '../../decide/copies/half-restored.ts';
import { guestLabel, type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { ShellConfig, Target } from '../../model/inventory/inventory.ts';
import type { StepRecord } from '../../model/operation.ts';
import { chained, forNode, guestStep } from '../../model/steps/steps.ts';
import type { PveApi } from '../../pve/api.ts';
import { advice, withNext } from '../../util/advice.ts';
import {
  messageOf,
  PveError,
  rethrowUnlessExpected,
  rethrowUnlessRequestFailed,
  rethrowUnlessStepFailed,
} from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { runShellCommand } from '../operation/shell.ts';
import { NoQuorumError, quorateApi, runStep, type OperationContext, type Step } from '../operation/steps.ts';
import { adoptTask } from '../operation/task.ts';

/** How far an operation got with a copy that now has to be removed. */
export interface LeftoverCopy {
  readonly what: string;
  /** The step that created the copy: a restore, or the start of a standby. */
  readonly by: 'restore' | 'start';
  readonly todo: 'delete' | 'stop';
}

/**
 * Runs `steps` to delete or stop a copy. Returns null if nothing is left to do, or else why the cleanup is deferred to
 * the next run. Rethrows errors that the cluster did not cause.
 */
export async function cleanUpOrDefer(
  context: OperationContext,
  { what, by, todo }: LeftoverCopy,
  steps: readonly Step[],
): Promise<string | null> {
  const { op, operations } = context;
  const { target } = op.data;
  const made = op.steps.find(({ name }) => name === by);
  // The restore or start was refused, or never requested.
  if (target === null || made?.task == null) return null;
  const { cluster, node } = target;
  const later = `the next run will ${todo} ${what} on ${node}`;
  try {
    if (await isBeingCreated(context, made, cluster)) return `${later}, because its ${by} is still running`;
    for (const step of steps) await runStep(context, step);
    return null;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    if (!(error instanceof PveError || error instanceof NoQuorumError)) throw error;
    if (await hasLeftCluster(context, target)) return null;
    // The steps must run again from the start, because someone may start the copy in the meantime.
    op.steps = op.steps.filter(({ name }) => steps.every((step) => step.name !== name));
    op.data.left = true;
    operations.save(op);
    return `${later}: ${messageOf(error)}`;
  }
}

/** Whether a node was removed from its cluster, with all its guests. False if unreadable: the next run checks again. */
async function hasLeftCluster(context: OperationContext, { cluster, node }: Target): Promise<boolean> {
  const { signal } = context;
  try {
    const { nodes } = await (await quorateApi(context, cluster)).resources({ signal });
    return !nodes.some(({ name }) => name === node);
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    if (!(error instanceof PveError || error instanceof NoQuorumError)) throw error;
    return false;
  }
}

/** Whether the task that creates the copy is still running, although nothing waits for it any more. */
async function isBeingCreated(
  context: OperationContext,
  record: StepRecord,
  cluster: string,
): Promise<boolean> {
  if (record.status === 'done') return false;
  const task = await adoptTask(context, record, { cluster, endsWithNode: true });
  const api = await quorateApi(context, cluster);
  return task !== null && (await api.taskStatus(task.upid, { signal: context.signal })).running;
}

/**
 * Deletes the copy left by an interrupted restore. This requires a root shell, because no token may do it. Returns a
 * message. Without a shell, the message gives the operator's commands and is also journaled. With `canWait`, a failure
 * throws PveError, and the next run retries once.
 */
export async function discardPartialCopy(
  context: OperationContext,
  api: PveApi,
  { cluster, node, ...guest }: Target & GuestRef,
  canWait = context.op.data.left !== true,
): Promise<string> {
  const { op, operations, inventory, signal } = context;
  const shell = inventory.clusters[cluster]?.shell ?? null;
  let why = '';
  if (shell !== null)
    try {
      await runDiscardCommand(context, api, { shell, node, ...guest });
      return `deleted ${guestLabel(guest)}, the leftover of an incomplete restore`;
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      // A worker that was killed may still be writing.
      if (canWait) throw error;
      why = ` (${messageOf(error)})`;
    }
  op.data.remainsStep = advice`on ${node}, run ${forNode(node, chained([guestStep(guest, 'unlock'), destroyPartialCopyStep(guest)]))}`;
  op.data.remains = `only root can delete ${guestLabel(guest)}, the leftover of an interrupted restore${why}`;
  operations.save(op);
  return withNext({ text: op.data.remains, next: op.data.remainsStep });
}

/**
 * Sends the delete command. Idempotent. The node refuses if the restore is running or the guest is not a partial copy.
 */
export async function runDiscardCommand(
  context: ActContext,
  api: PveApi,
  { shell, node, ...guest }: GuestRef & { readonly shell: ShellConfig; readonly node: string },
): Promise<void> {
  const what = `removal of the leftover ${guestLabel(guest)}`;
  await runShellCommand(context, api, {
    shell,
    nodes: [node],
    what,
    order: { kind: 'discard-restore', vmid: guest.vmid },
  });
}
