/** Shuts down the node's other guests for the rehearsal, and starts them again after it. */

import { gatedStart } from '../../../act/copy/start/start-gate.ts';
import { rehearsalDataOf } from '../../../act/operation/journals.ts';
import { quorateApi, runStep, type OperationContext, type Step } from '../../../act/operation/steps.ts';
import { runTask } from '../../../act/operation/task.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import type { StepRecord } from '../../../model/operation.ts';
import { labelWithName, type RunningGuest } from '../../../model/rehearsal.ts';
import type { PveApi } from '../../../pve/api.ts';
import {
  BlockedError,
  messageOf,
  PveError,
  rethrowUnlessRequestFailed,
  rethrowUnlessStepFailed,
} from '../../../util/errors.ts';

/** Windows is slow to shut down. A shutdown is never escalated to a hard stop. */
const SHUTDOWN_SECONDS = 180;

/** Shuts the guests down, all at the same time. Throws BlockedError when one does not go down in time. */
export async function shutDownGuests(
  context: OperationContext,
  guests: readonly RunningGuest[],
): Promise<void> {
  const { signal } = context;
  const { cluster } = rehearsalDataOf(context.op);
  const steps = guests.map((guest): Step => {
    const { type, vmid, node } = guest;
    return {
      name: shutdownStepName(guest),
      run: async (c, record) => {
        try {
          await runTask(c, record, {
            cluster,
            node,
            vmid,
            type,
            verb: 'shutdown',
            issue: (api) => api.shutdown(node, vmid, SHUTDOWN_SECONDS, { signal }),
          });
        } catch (error) {
          if (!(error instanceof PveError) || error.outcome !== 'refused') throw error;
          // Somebody else may have stopped it first.
          const [down] = await stoppedAmong(c, await quorateApi(c, cluster), [guest]);
          if (down === undefined) throw error;
        }
        return `${labelWithName(guest)} is stopped`;
      },
    };
  });
  const ends = await Promise.allSettled(steps.map((step) => runStep(context, step)));
  const failed = ends.findIndex(({ status }) => status === 'rejected');
  const [end, guest] = [ends[failed], guests[failed]];
  if (end?.status !== 'rejected' || guest === undefined) return;
  rethrowUnlessStepFailed(end.reason, context.signal);
  throw new BlockedError(`${labelWithName(guest)} did not shut down: ${messageOf(end.reason)}`, {
    hint: 'shut it down manually, then repeat the rehearsal; a VM needs a guest agent or ACPI to shut down',
    cause: end.reason,
  });
}

type GuestOnNode = Pick<RunningGuest, 'type' | 'vmid' | 'node'>;

/** The guests that don't run. Deleted ones are left out. */
export function stoppedAmong<T extends GuestOnNode>(
  context: Pick<OperationContext, 'signal'>,
  api: PveApi,
  guests: readonly T[],
): Promise<readonly T[]> {
  return filterByStatus(context, api, guests, (status) => status !== null && status !== 'running');
}

export function runningAmong<T extends GuestOnNode>(
  context: Pick<OperationContext, 'signal'>,
  api: PveApi,
  guests: readonly T[],
): Promise<readonly T[]> {
  return filterByStatus(context, api, guests, (status) => status === 'running');
}

/**
 * Filters guests by the status on their own nodes, because the cluster-wide list lags by about ten seconds. A null
 * `status` means that the guest is gone.
 */
async function filterByStatus<T extends GuestOnNode>(
  { signal }: Pick<OperationContext, 'signal'>,
  api: PveApi,
  guests: readonly T[],
  match: (status: string | null) => boolean,
): Promise<readonly T[]> {
  const matches = await Promise.all(
    guests.map(async (guest) => {
      try {
        return match(await api.inspect.statusOf(guest, { signal }));
      } catch (error) {
        if (!(error instanceof PveError) || error.outcome !== 'refused') throw error;
        return match(null);
      }
    }),
  );
  return guests.filter((_, index) => matches[index]);
}

export interface RestartResult {
  /** A sentence for each guest that does not start, or is on another node by now. */
  readonly problems: readonly string[];
  /** Guests that were too slow to shut down, and may still do so. */
  readonly late: readonly RunningGuest[];
}

/** Starts the guests that are not running, except those that an operator has stopped or started since. */
export async function restartGuests(
  context: OperationContext,
  guests: readonly RunningGuest[],
): Promise<RestartResult> {
  const { cluster } = rehearsalDataOf(context.op);
  const api = await quorateApi(context, cluster);
  const states = await Promise.all(guests.map((guest) => pendingShutdown(context, api, guest)));
  const theirs = guests.filter((_, index) => states[index] === 'theirs');
  const slow = guests.filter((_, index) => states[index] === 'slow');
  const stopped = await stoppedAmong(
    context,
    api,
    guests.filter((guest) => !theirs.includes(guest)),
  );
  const problems: string[] = [];
  for (const guest of stopped)
    try {
      await runStep(context, { name: startStepName(guest), run: (c, r) => start(c, r, guest) });
    } catch (error) {
      rethrowUnlessStepFailed(error, context.signal);
      const [still] = await stoppedAmong(context, await quorateApi(context, cluster), [guest]);
      if (still !== undefined)
        problems.push(`${labelWithName(guest)} could not be started again: ${messageOf(error)}`);
    }
  return { problems, late: slow.filter((guest) => !stopped.includes(guest)) };
}

function shutdownStepName(guest: RunningGuest): string {
  return `shut down ${labelWithName(guest)}`;
}

function startStepName(guest: RunningGuest): string {
  return `start ${labelWithName(guest)}`;
}

/**
 * Whether a guest may still go down.
 * - `slow`: a shutdown was requested but not seen to finish. Proxmox VE stops waiting, but the guest continues.
 * - `theirs`: somebody else has stopped or started it since.
 * - null: neither.
 */
async function pendingShutdown(
  { op, signal }: OperationContext,
  api: PveApi,
  guest: RunningGuest,
): Promise<'slow' | 'theirs' | null> {
  const reported = op.steps.find(({ name }) => name === shutdownStepName(guest));
  const isBack = op.steps.some(({ name, status }) => name === startStepName(guest) && status === 'done');
  if (reported === undefined || reported.task === null || reported.status === 'done' || isBack) return null;
  const { before, type: shutdown } = reported.task;
  const tasks = (await api.tasks(guest.node, { vmid: guest.vmid, since: 0 }, { signal }))
    .filter(({ type }) => /^(vz|qm)(start|stop|shutdown|reboot|reset)$/.test(type))
    .toSorted((a, b) => b.startedAt - a.startedAt);
  const own = tasks.findIndex(({ type, ours, upid }) => type === shutdown && ours && !before.includes(upid));
  // The shutdown request was never sent.
  if (own === -1) return null;
  return tasks.slice(0, own).some(({ ours }) => !ours) ? 'theirs' : 'slow';
}

async function start(context: OperationContext, record: StepRecord, ref: RunningGuest): Promise<string> {
  const { inventory, state, signal } = context;
  const { cluster } = rehearsalDataOf(context.op);
  const { type, vmid, node, name } = ref;
  const guest = ref.container === null ? undefined : inventory.guests[ref.container];
  const current = guest === undefined ? null : (state.read().containers[guest.name]?.current ?? null);
  if (current !== null && (current.vmid !== vmid || current.node !== node))
    return `${name} was failed over and is running as ${guestLabel(current)} on ${current.node}`;
  // The last attempt may have failed. Retrying is safe: PVE refuses to start a running guest.
  if (record.task?.exitstatus != null) record.task = null;
  try {
    await runTask(context, record, {
      cluster,
      node,
      vmid,
      type,
      verb: 'start',
      ...(guest === undefined || current === null
        ? { issue: (api: PveApi) => api.start(node, vmid, { signal }) }
        : gatedStart(context, { guest, copy: current, from: null, putBack: () => undefined })),
    });
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    const [still] = await stoppedAmong(context, await quorateApi(context, cluster), [ref]);
    if (still !== undefined) throw error;
  }
  return `${labelWithName(ref)} is running again`;
}
