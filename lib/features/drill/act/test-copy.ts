/** Provides the copy that a test starts: a restored one, or an existing standby. */

import { detachFromSource } from '../../../act/copy/restore/detach.ts';
import { usbOverrides, buildRestoreCall } from '../../../act/copy/restore/restore-call.ts';
import { readCopy } from '../../../act/copy/restore/restore-once.ts';
import { assertRestoredAsShown } from '../../../act/copy/root-config.ts';
import { applyFits } from '../../../act/copy/start/fit-copy.ts';
import { setConfig } from '../../../act/operation/read-back.ts';
import type { OperationContext } from '../../../act/operation/steps.ts';
import { runTask } from '../../../act/operation/task.ts';
import { isFresh } from '../../../decide/proof/evidence.ts';
import { standbyModification } from '../../../decide/standby/modified.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import { firstConnectedNet } from '../../../model/cluster/nets.ts';
import type { GuestDetail } from '../../../model/cluster/observation.ts';
import { isUsbKey } from '../../../model/cluster/resource-mappings.ts';
import { DRILL_POOL } from '../../../model/cluster/roles.ts';
import { DRILL_TAG, drillDescription, isDrillOf } from '../../../model/copies/drill.ts';
import type { Operation, StepRecord } from '../../../model/operation.ts';
import type { PveApi } from '../../../pve/api.ts';
import { BlockedError, FailedError } from '../../../util/errors.ts';
import { rootHookSetting } from '../decide/hazards.ts';
import type { DrillPlan } from './plan.ts';
import { recordTestStart } from './standby.ts';

/** The VM of a rehearsal is created, so it has no backup. */
type Startable = Pick<DrillPlan, 'copy' | 'nets' | 'standby' | 'edits'> & Partial<Pick<DrillPlan, 'backup'>>;

/** `what`: the copy's description, for its notes. */
export async function restoreTestCopy(
  context: OperationContext,
  record: StepRecord,
  plan: DrillPlan,
  what: string,
): Promise<string> {
  const { op } = context;
  const { copy, volid, backup, nets } = plan;
  if (backup.archived === null) throw new FailedError(`the config in ${volid} has not been read`);
  const description = drillDescription(what, op.id, volid);
  await runTask(context, record, {
    ...copy,
    verb: 'restore',
    endsWithNode: true,
    work: { storage: backup.storage, bytes: backup.size },
    ...(await buildRestoreCall(context, record, copy, backup.archived.config, {
      vmid: copy.vmid,
      volid,
      description,
      tags: [DRILL_TAG],
      nets,
      pool: DRILL_POOL,
      // A second Zigbee coordinator would disturb the original's network.
      devices: usbOverrides(backup.archived.config.devices.filter(isUsbKey)),
    })),
  });
  return `${volid} restored on ${copy.node} as ${guestLabel(copy)}, with its network interfaces disconnected`;
}

export async function startTestCopy(
  context: OperationContext,
  record: StepRecord,
  plan: Startable,
): Promise<string> {
  const { copy } = plan;
  await runTask(context, record, {
    ...copy,
    verb: 'start',
    endsWithNode: true,
    prepare: (api) => assertIsolated(context, api, plan),
    issue: (api) => api.start(copy.node, copy.vmid, { signal: context.signal }),
  });
  if (plan.standby && record.task?.upid != null) await recordTestStart(context, copy, record.task.upid);
  return `${guestLabel(copy)} started on ${copy.node}`;
}

/** Rechecks before the start that the copy is ours, and can reach neither the network nor the node's data. */
async function assertIsolated(
  context: OperationContext,
  api: PveApi,
  { copy, nets, edits, backup }: Startable,
): Promise<void> {
  const { op, runtime, signal } = context;
  const readAt = runtime.clock.now();
  const detail = await readCopy(context, api, copy);
  const what = `refusing to start ${guestLabel(copy)} on ${copy.node}`;
  const foreign = detail === null ? 'it does not exist' : whyForeign(detail, op);
  if (detail === null || foreign !== null) throw new BlockedError(`${what}: ${foreign ?? ''}`);
  // For example, a backup job for all guests is backing up the copy.
  if (detail.lock !== null) throw new BlockedError(`${what}: it is locked (${detail.lock})`);
  const now = await api.nets(copy.node, { vmid: copy.vmid }, { signal });
  const open = firstConnectedNet(now);
  const added = Object.keys(now).find((key) => !Object.hasOwn(nets, key));
  if (open !== null || added !== undefined)
    throw new BlockedError(`${what}: its ${open ?? added ?? ''} is not isolated from the network`);
  const { config } = edits === undefined ? detail : await applyFits(context, api, detail, edits);
  const path = config.mounts.find(({ kind }) => kind !== 'volume');
  const ofNode = path?.key ?? rootHookSetting(config);
  if (ofNode !== null) throw new BlockedError(`${what}: its ${ofNode} gives it access to the node`);
  if (backup?.archived != null) assertRestoredAsShown(context, detail, backup.archived.config);
  // The protection flag came from the archive. From now on it means that an operator wants to keep the copy.
  if (detail.protection) await setConfig(context, api, detail, { protection: false });
  await detachFromSource(context, api, detail);
  if (isFresh(readAt, runtime.clock.now())) return;
  // On a slow API the first reads are stale by now.
  const lock = (await api.resources({ signal })).guests.find(({ vmid }) => vmid === copy.vmid)?.lock;
  if (lock != null) throw new BlockedError(`${what}: it is locked (${lock})`);
}

/** Why the guest is neither this test's restored copy nor the unmodified standby; null if it is one of them. */
function whyForeign(
  { description, standby, protection }: GuestDetail,
  { id, kind, data }: Operation,
): string | null {
  if (kind !== 'drill' || data.standbyOf === undefined)
    return isDrillOf(description, id) ? null : 'this test did not create it';
  return standby?.operation === data.standbyOf
    ? standbyModification({ standby, protection })
    : 'it is not the standby that was selected for this test';
}
