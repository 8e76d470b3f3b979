/** Plans a test from a fresh poll: the backup that a failover would use now, on the node that it would choose. */

import type { ActContext } from '../../../act/operation/context.ts';
import { knownMacs } from '../../../decide/backups/identity.ts';
import { parseTarget, volidInCluster } from '../../../decide/copies/clusters-and-vmids.ts';
import type { Fit } from '../../../decide/placement/fit.ts';
import { UNKNOWN_PRIVILEGES } from '../../../decide/placement/guest-issues.ts';
import { fitInView, lossLabels } from '../../../decide/placement/left-out.ts';
import { usableStandbys } from '../../../decide/standby/choose.ts';
import { storedKind } from '../../../model/cluster/guest-kind.ts';
import { withLinksDown } from '../../../model/cluster/nets.ts';
import { isHostUsbDevice, isUsbKey } from '../../../model/cluster/resource-mappings.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import { drillVmid } from '../../../model/copies/drill.ts';
import type { ObservedStandby } from '../../../model/copies/standby.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import { capacityProblem, testCopyOf } from '../decide/test-copy.ts';
import { trimForTest } from '../decide/trim.ts';
import {
  observeSideCopySource,
  placeSideCopy,
  type SideCopySource,
  type SideCopyPlacement,
} from './side-copy.ts';

export interface DrillOptions {
  /** `NODE` or `CLUSTER/NODE`; undefined: where a failover would go. */
  readonly on?: string | undefined;
  /** A volid; undefined: the one that a failover would use. */
  readonly backup?: string | undefined;
  /** A node that must not be used. */
  readonly not?: Target | undefined;
  /** How long the copy is kept for inspection; undefined: it is not kept. */
  readonly keepMs?: number | undefined;
}

/** The plan of a test. All network interfaces of the copy are disconnected. */
export interface DrillPlan extends SideCopyPlacement {
  /** The guest's entry as it applies to the copy; see TestCopy. */
  readonly guest: ProtectedGuest;
  readonly backup: BackupView;
  readonly without: readonly string[];
  /** The changes between the restore and the start; absent: none. */
  readonly edits?: { readonly fits: readonly Fit[]; readonly isRoot: boolean };
  /** The existing standby that is tested; undefined: a copy is restored. */
  readonly standby: ObservedStandby | undefined;
}

/** Throws InputError, LockedError, FailedError or BlockedError with the obstacle. */
export async function planDrill(
  context: ActContext,
  wanted: ProtectedGuest,
  options: DrillOptions,
): Promise<DrillPlan> {
  const { name, vmid } = wanted;
  const only = options.on === undefined ? undefined : parseTarget(wanted, options.on);
  const original = await observeSideCopySource(context, wanted, options.backup);
  const { observation, current, backup } = original;
  const { config, removed, program, cores } = trimForTest(
    wanted,
    original.config,
    observation.clusters[current.cluster]?.mayChangeCores,
  );
  const { guest, bars, without } = testCopyOf(
    wanted,
    config,
    observation.clusters[current.cluster] ?? UNKNOWN_PRIVILEGES,
  );
  const standby = standbyFor(context, wanted, original, options);
  if (standby !== undefined) {
    const { source, nets } = standby;
    const copy = {
      cluster: standby.cluster,
      node: standby.node,
      vmid: standby.vmid,
      ...storedKind(standby),
      epoch: 0,
    };
    return { copy, volid: source, nets, guest, backup, without, standby };
  }
  const place = await placeSideCopy(
    context,
    { ...original, config },
    {
      refusal: `${name} cannot be tested`,
      guest,
      bars,
      vmidOf: (taken) => drillVmid(vmid, taken),
      roomProblem: capacityProblem,
      only,
      not: options.not,
    },
  );
  const move = { from: current, to: place.copy, view: observation.clusters[place.copy.cluster] };
  const fits = [
    ...removed.map((setting) => ({ setting, isKept: false })),
    ...fitInView(cores, wanted.failover, move).filter(({ isKept }) => !isKept),
  ];
  return {
    ...place,
    guest,
    backup,
    nets: withLinksDown(place.nets),
    without: [...without, ...lossLabels(fits.map(({ setting }) => setting))],
    edits: {
      fits: [...fits, ...program.map((setting) => ({ setting, isKept: true }))],
      isRoot: wanted.failover.restoreVia !== 'api',
    },
    standby,
  };
}

/**
 * The standby that a failover would start now, unless the options ask for something else. A guest that needs other
 * machines may persist the fact that they are unreachable, so it is tested on a disposable copy.
 */
function standbyFor(
  { state }: ActContext,
  guest: ProtectedGuest,
  { observation, current, backup, config }: SideCopySource,
  { on, backup: named, keepMs = 0 }: DrillOptions,
): ObservedStandby | undefined {
  if (on !== undefined || named !== undefined || keepMs > 0 || guest.needsNetwork === true) return undefined;
  // A second Zigbee coordinator would disturb the original's network, and a standby has its stick.
  if (config.devices.some((device) => isUsbKey(device) && !isHostUsbDevice(device))) return undefined;
  // A standby has different MACs. cloud-init would take it for a new instance and replace its SSH host keys.
  if (config.vm !== undefined && config.vm.cloudInit !== false) return undefined;
  const macs = knownMacs(guest, current, observation, state.read().containers[guest.name]);
  return usableStandbys(guest, observation, macs).ready.find(
    ({ cluster, source }) => source === volidInCluster(guest, cluster, backup.volid),
  );
}
