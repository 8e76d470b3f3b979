/**
 * Keeps the guest's own vmid occupied after a failback has failed. Deleting what is there would also delete that vmid's
 * permissions, pool membership and firewall rules. It becomes a retired copy instead, which the next failback replaces.
 */

import { isHalfRestored } from '../../decide/copies/half-restored.ts';
import { guestLabel, isTask } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import {
  composeDescription,
  isRetired,
  parseLineage,
  RETIRED_TAG,
  PROXWARDEN_TAG,
} from '../../model/copies/lineage.ts';
import { markCopyRemoved } from '../../model/phase.ts';
import type { StepNote } from '../../model/step-note.ts';
import type { PveApi } from '../../pve/api.ts';
import { BlockedError, PveError } from '../../util/errors.ts';
import { setConfig, setTags } from '../operation/read-back.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { isTaskRunning } from './restore/interrupted-restore.ts';
import { readCopy } from './restore/restore-once.ts';

/** Keeps the unlocked remains of a restore. Throws BlockedError while a restore of that vmid is running. Idempotent. */
export async function keepPartialAsPlaceholder(
  context: OperationContext,
  copy: Omit<AttemptCopy, 'epoch'>,
): Promise<StepNote> {
  const api = await quorateApi(context, copy.cluster);
  const detail = await readCopy(context, api, copy);
  if (detail?.lock !== null || !isHalfRestored(detail))
    return { note: `${guestLabel(copy)} is left unchanged`, result: 'skipped' };
  for (const task of await api.tasks(detail.node, { vmid: copy.vmid, since: 0 }, { signal: context.signal }))
    if (isTask(task, 'restore') && (await isTaskRunning(context, api, task)))
      throw new BlockedError(`${guestLabel(copy)} is still being restored on ${detail.node}`);
  return keepAsPlaceholder(context, api, detail);
}

/** `there`: a complete copy that was never started, or the unlocked remains of a restore. Idempotent. */
export async function keepAsPlaceholder(
  context: OperationContext,
  api: PveApi,
  detail: GuestDetail,
): Promise<string> {
  const { op, runtime, signal } = context;
  const { node, vmid } = detail;
  const name = guestLabel(detail);
  const line = parseLineage(detail.description) ?? {
    container: op.container,
    cluster: api.cluster,
    node,
    vmid,
    supersedes: '',
    operation: op.id,
    source: '',
    phase: 'restored' as const,
    at: Math.round(runtime.clock.now()),
  };
  const description = composeDescription({
    sentence: `superseded by ${line.supersedes || 'the copy before it'}, which ${op.container} has gone back to; it was never started.`,
    line: { ...line, epoch: 0 },
    previous: detail.description,
  });
  const read = (): Promise<GuestDetail> => api.guestDetail(node, vmid, { signal });
  await ignoreMissingArch(setConfig(context, api, detail, { description }), async () =>
    isRetired(await read()),
  );
  const tags = [...new Set([...detail.tags, PROXWARDEN_TAG, RETIRED_TAG])];
  await ignoreMissingArch(setTags(context, api, detail, tags), async () =>
    (await read()).tags.includes(RETIRED_TAG),
  );
  markCopyRemoved(op);
  return `${name} was never started and stays on ${node} to preserve the permissions of its vmid until the next failback replaces it`;
}

/** PVE responds to a change of an empty container's config with `missing 'arch'`, but writes the change anyway. */
async function ignoreMissingArch(write: Promise<unknown>, isWritten: () => Promise<boolean>): Promise<void> {
  try {
    await write;
  } catch (error) {
    if (!(error instanceof PveError) || error.outcome !== 'refused' || !(await isWritten())) throw error;
  }
}
