/**
 * Creates the rehearsal VM, with an empty disk. A copy of a real VM would cost its full restore time and space, and no
 * check needs its contents.
 */

import type { ActContext } from '../../../act/operation/context.ts';
import { setTags } from '../../../act/operation/read-back.ts';
import { quorateApi, type OperationContext } from '../../../act/operation/steps.ts';
import { runTask } from '../../../act/operation/task.ts';
import { guestForTarget } from '../../../decide/copies/clusters-and-vmids.ts';
import { guestLabel, diskContent } from '../../../model/cluster/guest-kind.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import { DRILL_POOL } from '../../../model/cluster/roles.ts';
import { DRILL_TAG, drillDescription } from '../../../model/copies/drill.ts';
import type { Copy } from '../../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import type { StepRecord } from '../../../model/operation.ts';
import type { PveApi } from '../../../pve/api.ts';
import { netLines } from '../../../pve/replies/parse.ts';
import { isOn } from '../../../pve/replies/scalars.ts';
import { FailedError } from '../../../util/errors.ts';
import type { DrillPlan } from '../../drill/act/plan.ts';
import { rehearsalGuest, rehearsalVmNets } from '../decide/guest.ts';

const DISK_MIB = 8;

export interface RehearsalVmPlan extends Pick<DrillPlan, 'guest' | 'copy' | 'nets' | 'standby'> {
  /** The VM is not restored from a backup. */
  readonly volid: null;
  /** The storage for its disk. */
  readonly storage: string;
  /** Its model runs without KVM, which the nodes may lack. */
  readonly isEmulated: boolean;
}

/** Throws FailedError if the node cannot host the VM. */
export async function planRehearsalVm(
  { signal }: ActContext,
  api: PveApi,
  {
    like,
    current,
    view,
    node,
    vmids,
    nodes,
  }: {
    /** The virtual machine whose settings and bridges it gets. */
    readonly like: ProtectedGuest;
    readonly current: Copy;
    readonly view: ClusterView | undefined;
    readonly node: string;
    readonly vmids: readonly number[];
    readonly nodes: readonly Target[];
  },
): Promise<RehearsalVmPlan> {
  const { cluster } = api;
  const storages = (view?.storages ?? []).filter(
    (candidate) =>
      candidate.node === node && candidate.active && candidate.content.includes(diskContent(current)),
  );
  const { restoreStorage } = guestForTarget(like, { cluster, node }).failover;
  const preferred = storages.find(({ storage }) => storage === restoreStorage);
  const { storage } = preferred ?? storages[0] ?? {};
  if (storage === undefined) throw new FailedError(`no storage for VM disks was found on ${node}`);
  const config = await api.config(current.node, current.vmid, { signal });
  return {
    guest: rehearsalGuest(
      { ...like, failover: { ...like.failover, restoreVia: 'api', mountStorage: {} } },
      { cluster, vmids, nodes },
    ),
    copy: { cluster, node, vmid: vmids[0] ?? 0, type: 'qemu', epoch: 0 },
    nets: rehearsalVmNets(netLines(config)),
    isEmulated: !isOn(config.values['kvm'] ?? '1'),
    volid: null,
    storage,
    standby: undefined,
  };
}

/** `what`: its description, for its notes. */
export async function createRehearsalVm(
  context: OperationContext,
  record: StepRecord,
  { copy, nets, storage, isEmulated }: RehearsalVmPlan,
  what: string,
): Promise<string> {
  const { op, signal } = context;
  const { node, vmid } = copy;
  const description = drillDescription(what, op.id, null);
  await runTask(context, record, {
    ...copy,
    verb: 'create',
    endsWithNode: true,
    issue: (api: PveApi) =>
      api.createVm(
        node,
        {
          vmid,
          name: 'rehearsal',
          description,
          pool: DRILL_POOL,
          nets,
          storage,
          diskMiB: DISK_MIB,
          isEmulated,
        },
        { signal },
      ),
  });
  // A separate call: if the token may not set the tag, including it above would fail the creation.
  await setTags(context, await quorateApi(context, copy.cluster), copy, [DRILL_TAG]);
  return `${guestLabel(copy)} created on ${node} with an empty disk and no network`;
}
