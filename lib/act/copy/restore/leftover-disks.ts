/** Reports the disks that an interrupted restore has left without a config. */

import { isSameLocation } from '../../../decide/copies/clusters-and-vmids.ts';
import { guestLabel, isTask } from '../../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../../model/cluster/observation.ts';
import { storageOf } from '../../../model/cluster/volid.ts';
import type { Copy } from '../../../model/decision.ts';
import type { StepRecord } from '../../../model/operation.ts';
import type { StepNote } from '../../../model/step-note.ts';
import { chained, freeStep, onNode, shellStep } from '../../../model/steps/steps.ts';
import { readOldDisks } from '../../../observe/cluster/old-disks.ts';
import { shellOutput } from '../../../observe/nodes/shell-reads.ts';
import { advice, type Advice } from '../../../util/advice.ts';
import { orUnknown, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { listed } from '../../../util/text.ts';
import { reportLeftover, type Reporting } from '../../operation/leftover-notes.ts';
import { observeGuestFresh } from '../../operation/observe-fresh.ts';
import { quorateApi, type OperationContext } from '../../operation/steps.ts';

export const LIST_DISKS_STEP = 'list disks';
const STRANDED_MAX = 5;

type Place = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;

/**
 * Names the disks that no config refers to any more. They are not deleted, because those of a VM may include disks that
 * the restore would have kept.
 */
export async function reportLeftoverDisks(context: OperationContext, remains: Place): Promise<StepNote> {
  const { guest, inventory, state } = context;
  const observation = await observeGuestFresh(context, guest, { services: false, backups: false });
  const { disks, problems } = await readOldDisks({
    ...context,
    inventory: { ...inventory, guests: { [guest.name]: guest } },
    observation,
    state: state.read(),
  });
  const { node, vmid } = remains;
  const left = disks.filter(({ volume }) => volume.node === node && volume.vmid === vmid);
  if (left.length + problems.length === 0) return { note: 'no disk is left', result: 'skipped' };
  if (left.length === 0) reportPossibleDisks(context, remains, await loggedDisks(context, remains));
  else
    await reportDisks(
      context,
      remains,
      left.map(({ volume }) => volume.volid),
    );
  return 'reported';
}

/**
 * Names the disks of an earlier restore to this vmid, of which a power cut has left neither a config nor a journal. The
 * new copy shows them, because the numbers of its own disks skip theirs. Needs a root shell.
 */
export async function reportSkippedDisks(
  context: OperationContext,
  copy: Place,
  made: GuestDetail,
): Promise<void> {
  const { guest, inventory, op, signal, state } = context;
  const { node, vmid } = copy;
  const cluster = inventory.clusters[copy.cluster];
  const volids = made.config.mounts.flatMap(({ kind, source }) => (kind === 'volume' ? [source] : []));
  const hasGap = volids.some((volid) => Number(/-disk-(\d+)/.exec(volid)?.[1]) >= volids.length);
  const isReported = op.steps.some(({ name }) => name.startsWith(LIST_DISKS_STEP));
  if (!hasGap || isReported || vmid === guest.vmid || cluster?.shell == null) return;
  const host = state.read().clusters[cluster.name]?.nodes.find(({ name }) => name === node)?.ip ?? node;
  const order = { kind: 'list-volumes', vmid, storages: [...new Set(volids.map(storageOf))] } as const;
  const output = await shellOutput({ ...context, cluster }, { node, host }, order);
  const config = await orUnknown(
    (await quorateApi(context, copy.cluster)).config(node, vmid, { signal }),
    signal,
  );
  if (output === null || config === undefined) return reportPossibleDisks(context, copy, []);
  const used = new Set(Object.values(config.values).flatMap((value) => value.split(/[,=]/)));
  const left = output.match(/^\S+-disk-\d+\S*/gm)?.filter((volid) => !used.has(volid)) ?? [];
  if (left.length > 0) await reportDisks(context, copy, left);
}

/**
 * Call this when a failed restore has left no config. A forced restore deletes a container's old disks just before it
 * extracts the archive. If it fails earlier, as when it cannot allocate a disk, it deletes only the config.
 */
export async function reportStrandedDisks(
  context: OperationContext,
  { task }: StepRecord,
  copy: Place,
): Promise<void> {
  const { op, signal } = context;
  const { overwritten } = op.data;
  if (overwritten === undefined || overwritten.areLeft || task?.upid == null) return;
  const api = await quorateApi(context, copy.cluster);
  const log = await orUnknown(api.taskLog(task.upid, { signal }), signal);
  if (log === undefined) return reportPossibleDisks(context, copy, overwritten.volids);
  if (log.some((line) => /^restoring '.*' now/.test(line))) return;
  overwritten.areLeft = true;
  report(
    context,
    copy.node,
    `the failed restore has deleted the config of the retired ${guestLabel(copy)}, and left its disks`,
    freeDisksAdvice(copy.node, overwritten.volids),
  );
}

export function freeDisksAdvice(node: string, volids: readonly string[]): Advice {
  const free = chained(volids.map(freeStep));
  return advice`if you need none of their data, run ${onNode(node, free)}`;
}

/** The state keeps the names, since a token may not be able to list these disks when they are in the way. */
export async function reportDisks(
  context: OperationContext,
  remains: Place,
  volids: readonly string[],
): Promise<void> {
  const { cluster, node, vmid } = remains;
  await context.state.update(({ containers: { [context.guest.name]: record } }) => {
    if (record === undefined) return;
    const others = (record.strandedDisks ?? []).filter((left) => !isSameLocation(left, remains));
    record.strandedDisks = [...others, { cluster, node, vmid, volids: [...volids] }].slice(-STRANDED_MAX);
  });
  report(
    context,
    remains.node,
    `the interrupted restore has left disks of ${guestLabel(remains)} that no config refers to`,
    freeDisksAdvice(remains.node, volids),
  );
}

/** For disks that were not listed. `names`: those that are known. */
export function reportPossibleDisks(context: Reporting, remains: Place, names: readonly string[]): void {
  const { node, vmid } = remains;
  const when = vmid === context.guest.vmid ? 'before the next failback, ' : '';
  report(
    context,
    node,
    `the interrupted restore may have left ${listed(names) || 'disks'} on ${node}`,
    advice`${when}run ${shellStep(`pvesm list ${context.guest.failover.restoreStorage} --vmid ${vmid}`, 'none')} there, and delete what you do not need with ${shellStep('pvesm free VOLID', 'lose-data')}`,
  );
}

function report(context: Reporting, node: string, problem: string, next: Advice): void {
  reportLeftover(context, `leftover disks on ${node}`, problem, next);
}

/** The disks in the log of the last restore, for a token that may not list them. A power cut can lose that log. */
async function loggedDisks(context: OperationContext, { cluster, node, vmid }: Place): Promise<string[]> {
  const { signal } = context;
  const api = await quorateApi(context, cluster);
  try {
    const [last] = (await api.tasks(node, { vmid, since: 0 }, { signal }))
      .filter((task) => isTask(task, 'restore'))
      .toSorted((a, b) => b.startedAt - a.startedAt);
    const log = last === undefined ? [] : await api.taskLog(last.upid, { signal });
    const created = log.filter((line) => /^Formatting |^new volume ID | created\.$/.test(line));
    return [...new Set(created.flatMap((line) => /vm-\d+-disk-\d+/.exec(line) ?? []))];
  } catch (error) {
    // These names are only reported, and nothing is deleted by them.
    rethrowUnlessRequestFailed(error, signal);
    return [];
  }
}
