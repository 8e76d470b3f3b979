/** Plans a test, from a fresh look: the backup that a failover would use now, on the node where it would go. */
import { kindOnly } from '../../model/guest-kind.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { targetNamed, volidIn } from '../../decide/copies/clusters-and-vmids.ts';
import { roomProblem, testCopyOf } from '../../decide/drill/test-copy.ts';
import { usableStandbys } from '../../decide/standby/choose.ts';
import { UNREAD } from '../../decide/target/container-issues.ts';
import { drillVmid } from '../../model/drill.ts';
import type { Container, Target } from '../../model/inventory.ts';
import { isStick, isUsb } from '../../model/mappings.ts';
import { cutOff } from '../../model/nets.ts';
import type { StandbySeen } from '../../model/standby.ts';
import type { BackupView } from '../../model/storage.ts';
import { lookAtOriginal, placeBeside, type Original, type Place } from '../copy/beside.ts';
import type { ActContext } from '../operation/context.ts';

export interface DrillWish {
  /** `NODE` or `CLUSTER/NODE`; undefined: where a failover would go. */
  readonly on?: string | undefined;
  /** A volid; undefined: the one that a failover would use. */
  readonly backup?: string | undefined;
  /** A node that must not be used. */
  readonly not?: Target | undefined;
  /** For how long people may look into the copy; undefined: it is not kept. */
  readonly keepMs?: number | undefined;
}

/** The plan of a test. All network cards of the copy are cut off. */
export interface DrillPlan extends Place {
  /** The container's entry, as it applies to the copy: see TestCopy. */
  readonly container: Container;
  readonly backup: BackupView;
  readonly without: readonly string[];
  /** The existing standby that is tested; undefined: a copy is restored. */
  readonly standby: StandbySeen | undefined;
}

/** Throws InputError, LockedError, FailedError or BlockedError with the obstacle. */
export async function planDrill(context: ActContext, wanted: Container, wish: DrillWish): Promise<DrillPlan> {
  const { name, vmid } = wanted;
  const only = wish.on === undefined ? undefined : targetNamed(wanted, wish.on);
  const original = await lookAtOriginal(context, wanted, wish.backup);
  const { observation, current, backup, config } = original;
  const { container, bars, without } = testCopyOf(
    wanted,
    config,
    observation.clusters[current.cluster] ?? UNREAD,
  );
  const standby = standbyFor(context, wanted, original, wish);
  if (standby !== undefined) {
    const { source, nets } = standby;
    const copy = {
      cluster: standby.cluster,
      node: standby.node,
      vmid: standby.vmid,
      ...kindOnly(standby),
      epoch: 0,
    };
    return { copy, volid: source, nets, container, backup, without, standby };
  }
  const place = await placeBeside(context, original, {
    refusal: `${name} can't be tested`,
    container,
    bars,
    vmidOf: (taken) => drillVmid(vmid, taken),
    roomProblem,
    only,
    not: wish.not,
  });
  return { ...place, container, backup, nets: cutOff(place.nets), without, standby };
}

/**
 * The standby that a failover would start now, if the person has no other wish. A container that needs other machines may write
 * down that they are missing, so it is tested on a copy of its own.
 */
function standbyFor(
  { state }: ActContext,
  container: Container,
  { observation, current, backup, config }: Original,
  { on, backup: named, keepMs = 0 }: DrillWish,
): StandbySeen | undefined {
  if (on !== undefined || named !== undefined || keepMs > 0 || container.needsNetwork === true)
    return undefined;
  // A second Zigbee coordinator would disturb the original's network, and a standby has its stick.
  if (config.devices.some((one) => isUsb(one) && !isStick(one))) return undefined;
  // A standby waits under other MACs. cloud-init would take it for a new instance, and replace its SSH host keys.
  if (config.vm !== undefined && config.vm.cloudInit !== false) return undefined;
  const macs = knownMacs(container, current, observation, state.read().containers[container.name]);
  return usableStandbys(container, observation, macs).ready.find(
    ({ cluster, source }) => source === volidIn(container, cluster, backup.volid),
  );
}
