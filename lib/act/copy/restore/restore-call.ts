/** Builds the restore call, after a final check of what would be lost. */

import { diskLayout, wantedStorages } from '../../../decide/placement/disk-layout.ts';
import { restoredVolumes } from '../../../decide/placement/disk-space.ts';
import { guestIssues, UNKNOWN_PRIVILEGES } from '../../../decide/placement/guest-issues.ts';
import { restoresAsRoot } from '../../../decide/placement/host-settings.ts';
import { explicitMounts, storageForDisk } from '../../../decide/placement/mounts.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { replacementOf } from '../../../model/cluster/resource-mappings.ts';
import { pathsWith } from '../../../model/cluster/roles.ts';
import { isPbsSnapshot } from '../../../model/cluster/volid.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import type { StepRecord } from '../../../model/operation.ts';
import type { PveApi } from '../../../pve/api.ts';
import { isTagRefused, isUidOverrideUnknown } from '../../../pve/http/failure.ts';
import type { RestoreRequest } from '../../../pve/requests.ts';
import { joinAdvice } from '../../../util/advice.ts';
import { BlockedError } from '../../../util/errors.ts';
import { ROOT_USER } from '../../operation/root-task.ts';
import { quorateApi, type OperationContext } from '../../operation/steps.ts';
import type { TaskRequest } from '../../operation/task.ts';
import { checksIdentity } from './identity-check.ts';
import { mustRestoreAgain, replacesIncompleteCopy } from './incomplete-restore.ts';
import { restoreByPct } from './pct.ts';

/**
 * Builds a restore request for `runTask` with the same record. The archive may be new, with a config that has not been
 * checked yet. `replaces` is called just before each request and returns whether to overwrite the guest with that vmid.
 * Throws BlockedError if the archive cannot be restored completely, or only with a loss that the inventory does not
 * accept.
 */
export async function buildRestoreCall(
  context: OperationContext,
  record: StepRecord,
  { cluster, node }: { readonly cluster: string; readonly node: string },
  config: ArchivedConfig,
  request: Omit<RestoreRequest, 'storage' | 'mounts' | 'force' | 'allowsOtherUid'>,
  replaces: () => Promise<boolean> = () => Promise.resolve(false),
): Promise<Pick<TaskRequest, 'prepare' | 'issue' | 'owner' | 'writesTo' | 'mustRepeat'>> {
  const { op, signal } = context;
  const guest = await guestWithLayout(context, { cluster, node }, config);
  const { restoreStorage } = guest.failover;
  const disks = restoredVolumes(config).map(({ key }) => storageForDisk(guest.failover, key));
  const writesTo = [...new Set([restoreStorage, ...disks])];
  const blockers = guestIssues(guest, config, UNKNOWN_PRIVILEGES).filter(
    (issue) => issue.severity === 'blocks',
  );
  if (blockers.length > 0)
    throw new BlockedError(`${op.container}: ${blockers.map((issue) => issue.what).join('; ')}`, {
      hint: joinAdvice(
        blockers.flatMap(({ fix }) => (fix === null ? [] : [fix])),
        '; ',
      ),
    });
  const replaced = config.devices.flatMap((device) => {
    const value = replacementOf(device, guest.failover.acceptLoss);
    return value === null ? [] : [[device.key, value] as const];
  });
  let force = false;
  let allowsOtherUid = false;
  const prepare = async (api: PveApi): Promise<void> => {
    const place = { node, vmid: request.vmid };
    force = (await replacesIncompleteCopy(context, api, place)) || (await replaces());
    allowsOtherUid = force && (await checksIdentity(context, api, place, config));
  };
  const usesTar = config.vm === undefined && !isPbsSnapshot(request.volid);
  const common: Pick<TaskRequest, 'prepare' | 'writesTo' | 'mustRepeat'> = {
    prepare,
    writesTo,
    ...(usesTar ? { mustRepeat: (api, task) => mustRestoreAgain(context, api, task) } : {}),
  };
  const whole = (): RestoreRequest => ({
    ...request,
    storage: config.vm !== undefined && writesTo.length > 1 ? undefined : restoreStorage,
    mounts: explicitMounts(guest.failover, config),
    devices: { ...Object.fromEntries(replaced), ...request.devices },
    force,
    allowsOtherUid,
  });
  const byShell = restoresAsRoot(guest.failover, config);
  const send = async (api: PveApi, sent: RestoreRequest): Promise<string> => {
    try {
      return await (byShell
        ? restoreByPct(context, { cluster, node, request: sent, config }, api, record.task?.before ?? [])
        : api.restore(node, sent, { signal }));
    } catch (error) {
      const reduced = withoutRefused(sent, error);
      if (reduced === null) throw error;
      // The request was refused, so no task started.
      context.operations.assertLease(op);
      return send(api, reduced);
    }
  };
  return { ...common, ...(byShell ? { owner: ROOT_USER } : {}), issue: (api) => send(api, whole()) };
}

/** The request without the optional parameter that the node has refused; null: the error has another cause. */
function withoutRefused(request: RestoreRequest, error: unknown): RestoreRequest | null {
  // The copy keeps the archive's tags, which PVE does not check.
  if (request.tags !== null && isTagRefused(error)) return { ...request, tags: null };
  // A guest that was migrated to an older node has its uid until that node writes its config.
  if (request.allowsOtherUid === true && isUidOverrideUnknown(error))
    return { ...request, allowsOtherUid: false };
  return null;
}

/** The guest's entry with the storage of each disk. Reads the cluster only if the inventory leaves a choice. */
async function guestWithLayout(
  context: OperationContext,
  target: Target,
  config: ArchivedConfig,
): Promise<ProtectedGuest> {
  const { guest, op, reporter, signal } = context;
  const input = { guest, config, former: op.action?.former };
  if (Object.keys(wantedStorages(input, target)).length === 0)
    return diskLayout(input, target, undefined).guest;
  const api = await quorateApi(context, target.cluster);
  const [{ storages }, granted] = await Promise.all([api.resources({ signal }), api.permissions({ signal })]);
  const layout = diskLayout(input, target, {
    storages,
    mayNameDisks: granted['/vms']?.includes('VM.Config.Disk') ?? false,
    spaceGrants: pathsWith(granted, 'Datastore.AllocateSpace'),
  });
  for (const { what } of op.kind === 'drill' ? [] : layout.issues)
    reporter.report({ kind: 'note', level: 'warn', container: op.container, text: what });
  return layout.guest;
}

/** Omits USB devices by replacing each with a SPICE redirection port. */
export function usbOverrides(devices: ArchivedConfig['devices']): Record<string, string> {
  return Object.fromEntries(devices.map(({ key }) => [key, 'spice']));
}
