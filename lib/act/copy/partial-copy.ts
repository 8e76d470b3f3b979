/** Deletes or stops copies beside a running original that were cut off in the making, or have served their purpose. */
import { guestLabel, type GuestRef, guestCommand } from '../../model/cluster/guest-kind.ts';
import { destroyPartialCopyCommand } from '../../decide/copies/half-restored.ts';
import {
  messageOf,
  PveError,
  rethrowUnlessExpected,
  rethrowUnlessRequestFailed,
  rethrowUnlessStepFailed,
} from '../../util/errors.ts';
import type { ShellConfig, Target } from '../../model/inventory/inventory.ts';
import type { StepRecord } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import type { ActContext } from '../operation/context.ts';
import { runShellCommand } from '../operation/shell.ts';
import { NoQuorumError, quorateApi, runStep, type OperationContext, type Step } from '../operation/steps.ts';
import { adoptTask } from '../operation/task.ts';

/** How far an operation has come with its copy when the copy has to be removed. */
export interface LeftoverCopy {
  readonly what: string;
  /** The step that has made the copy: a restore, or the start of a standby. */
  readonly by: 'restore' | 'start';
  readonly todo: 'delete' | 'stop';
}

/**
 * Lets `steps` delete or stop a copy. Returns null when nothing is left to do, else why it has to wait; the next run then tries
 * again. Throws errors that the cluster has not caused.
 */
export async function cleanUpOrDefer(
  context: OperationContext,
  { what, by, todo }: LeftoverCopy,
  steps: readonly Step[],
): Promise<string | null> {
  const { op, operations } = context;
  const { target } = op.data;
  const made = op.steps.find(({ name }) => name === by);
  // The restore or start was refused, or never asked for.
  if (target === null || made?.task == null) return null;
  const { cluster, node } = target;
  const later = `the next run has to ${todo} ${what} on ${node}`;
  try {
    if (await isBeingCreated(context, made, cluster)) return `${later}: its ${by} is still under way`;
    for (const step of steps) await runStep(context, step);
    return null;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    if (!(error instanceof PveError || error instanceof NoQuorumError)) throw error;
    if (await hasLeftCluster(context, target)) return null;
    // The steps begin anew, since somebody may have started the copy meanwhile.
    op.steps = op.steps.filter(({ name }) => steps.every((step) => step.name !== name));
    op.data.left = true;
    operations.save(op);
    return `${later}: ${messageOf(error)}`;
  }
}

/** Whether a node has been removed from its cluster, with everything on it. If this can't be read now, the next run asks. */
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

/** Whether the copy is still being made, while nobody waits for it any more. */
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
 * Deletes a copy whose restore was cut. This needs a root shell, since no token may do it. Returns a sentence; without such a
 * shell it says what a person has to do, and the journal keeps it, too. If `canWait`, it throws PveError, and the next run
 * tries once more.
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
      return `${guestLabel(guest)}, left over from its restore, is deleted`;
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      // A worker that was killed may still be writing.
      if (canWait) throw error;
      why = ` (${messageOf(error)})`;
    }
  op.data.remains = `only root can delete ${guestLabel(guest)}, which was cut off in the making${why}: on ${node}, \`${guestCommand(guest, 'unlock')} && ${destroyPartialCopyCommand(guest)}\``;
  operations.save(op);
  return op.data.remains;
}

/** Orders the deletion. Idempotent. The node refuses while the restore runs, and if there is more than the remains of a restore. */
export async function runDiscardCommand(
  context: ActContext,
  api: PveApi,
  { shell, node, ...guest }: GuestRef & { readonly shell: ShellConfig; readonly node: string },
): Promise<void> {
  const what = `removal of what is left of ${guestLabel(guest)}`;
  await runShellCommand(context, api, {
    shell,
    nodes: [node],
    what,
    order: { kind: 'discard-restore', vmid: guest.vmid },
  });
}
