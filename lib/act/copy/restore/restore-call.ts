/** Builds the restore call, after a final check of what would be lost. */

import { diskLayout, wantedStorages } from '../../../decide/target/disk-layout.ts';
import { restoredVolumes } from '../../../decide/target/disk-space.ts';
import { guestIssues, UNKNOWN_PRIVILEGES } from '../../../decide/target/guest-issues.ts';
import { explicitMounts, storageForDisk } from '../../../decide/target/mounts.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { replacementOf } from '../../../model/cluster/resource-mappings.ts';
import { pathsWith } from '../../../model/cluster/roles.ts';
import { isPbsSnapshot } from '../../../model/cluster/volid.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import type { StepRecord } from '../../../model/operation.ts';
import type { PveApi } from '../../../pve/api.ts';
import { isTagRefused } from '../../../pve/http/failure.ts';
import type { RestoreRequest } from '../../../pve/requests.ts';
import { BlockedError } from '../../../util/errors.ts';
import { quorateApi, type OperationContext } from '../../operation/steps.ts';
import type { TaskRequest } from '../../operation/task.ts';
import { mustRestoreAgain, replacesIncompleteCopy } from './incomplete-restore.ts';
import { restoreByPct, ROOT_USER } from './pct.ts';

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
  request: Omit<RestoreRequest, 'storage' | 'mounts' | 'force'>,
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
      hint: blockers.flatMap(({ fix }) => (fix === null ? [] : [fix])).join('; '),
    });
  const replaced = config.devices.flatMap((device) => {
    const value = replacementOf(device, guest.failover.acceptLoss);
    return value === null ? [] : [[device.key, value] as const];
  });
  let force = false;
  const prepare = async (api: PveApi): Promise<void> => {
    force = (await replacesIncompleteCopy(context, api, { node, vmid: request.vmid })) || (await replaces());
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
  });
  if (guest.failover.restoreVia === 'api')
    return {
      ...common,
      issue: async (api) => {
        try {
          return await api.restore(node, whole(), { signal });
        } catch (error) {
          if (!isTagRefused(error)) throw error;
          // The request was refused, so no task started. The copy keeps the archive's tags, which PVE does not check.
          context.operations.assertLease(op);
          return api.restore(node, { ...whole(), tags: null }, { signal });
        }
      },
    };
  return {
    owner: ROOT_USER,
    ...common,
    issue: (api) =>
      restoreByPct(context, { cluster, node, request: whole(), config }, api, record.task?.before ?? []),
  };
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
