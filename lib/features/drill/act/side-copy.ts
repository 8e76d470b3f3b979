/**
 * Prepares a copy alongside a running guest: a test copy or a standby. A fresh poll finds the backup that a failover
 * would use now, and a node with capacity for it.
 */

import type { ActContext } from '../../../act/operation/context.ts';
import {
  isUnmanaged,
  refuseOtherInstance,
  findCurrentCopy,
  refuseOutdated,
  usableBackup,
} from '../../../act/operation/current-copy.ts';
import { observeGuestFresh } from '../../../act/operation/observe-fresh.ts';
import { busyGuests, reservationsOfOthers, refuseBusy } from '../../../act/operation/running.ts';
import { volidInCluster } from '../../../decide/copies/clusters-and-vmids.ts';
import { originOf, planBridges } from '../../../decide/placement/bridges.ts';
import type { RestoreIssue } from '../../../decide/placement/issue.ts';
import type { PlacementInput } from '../../../decide/placement/placement-input.ts';
import { choosePlacement } from '../../../decide/placement/placement.ts';
import { whyRestoreWaits } from '../../../decide/placement/restore-slots.ts';
import { rootSettingIssues, savedRootSettings } from '../../../decide/placement/root-settings.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { storedKind } from '../../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../../model/cluster/guest-lookup.ts';
import { withBridges, type Nets } from '../../../model/cluster/nets.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import type { AttemptCopy } from '../../../model/copies/attempt-copy.ts';
import type { Copy } from '../../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import { BlockedError, FailedError, LockedError, withSubject } from '../../../util/errors.ts';

export interface SideCopySource {
  readonly observation: Observation;
  readonly current: Copy;
  readonly backup: BackupView;
  /** The config inside the backup. */
  readonly config: ArchivedConfig;
}

/**
 * `named`: a backup's volid; undefined: the one that a failover would use. Throws LockedError, InconclusiveError,
 * BlockedError or FailedError with the obstacle.
 */
export async function observeSideCopySource(
  context: ActContext,
  guest: ProtectedGuest,
  named: string | undefined,
): Promise<SideCopySource> {
  const { name } = guest;
  refuseBusy(context, guest);
  const observation = await observeGuestFresh(context, guest, { services: false });
  const { current } = findCurrentCopy(context, guest, observation);
  refuseOutdated(guest, observation, current);
  if (!isUnmanaged(observation, current)) refuseOtherInstance(context, guest, observation);
  const backup = usableBackup(context, { guest, current, observation, named });
  if (backup.archived === null)
    throw new FailedError(...withSubject(name, `cannot read the config in ${backup.volid}`));
  const { config } = backup.archived;
  const live = detailOfCopy(observation, current)?.config;
  const saved = savedRootSettings(context.state.read().containers[name], live);
  // Only a failover takes an approval, so without saved settings none is known.
  const [issue] = rootSettingIssues(guest, config, { rootSettings: [], ...saved });
  if (issue !== undefined)
    throw new BlockedError(...withSubject(name, issue.what, { hint: issue.fix ?? undefined }));
  return { observation, current, backup, config };
}

export interface SideCopyRequest {
  /** The prefix of the error message: `dns cannot be tested`, `cannot create a standby of dns`. */
  readonly refusal: string;
  /** The guest's entry as it applies to the copy. */
  readonly guest: ProtectedGuest;
  /** Reasons against any copy at all. */
  readonly bars: readonly Pick<RestoreIssue, 'what' | 'fix'>[];
  /** Chooses a free vmid among those allowed for the copy, or null. `taken`: all vmids in the cluster. */
  readonly vmidOf: (taken: readonly number[]) => number | null;
  /** Why a node lacks capacity for the copy, or null. */
  readonly roomProblem: (input: PlacementInput, target: Target) => string | null;
  /** The only node that may take the copy; undefined: where a failover would go. */
  readonly only: Target | undefined;
  /** A node that must not take the copy. */
  readonly not?: Target | undefined;
}

export interface SideCopyPlacement {
  readonly copy: AttemptCopy;
  /** The backup's volid in the copy's cluster. */
  readonly volid: string;
  /** The network interfaces in the backup's config, mapped to the bridges of the copy's node. */
  readonly nets: Nets;
}

/** Throws BlockedError with the obstacle, or LockedError if the obstacle is temporary. */
export async function placeSideCopy(
  context: ActContext,
  { observation, current, backup, config }: SideCopySource,
  { refusal, guest, bars, vmidOf, roomProblem, only, not }: SideCopyRequest,
): Promise<SideCopyPlacement> {
  if (bars.length > 0)
    throw new BlockedError(
      ...withSubject(refusal, bars.map((bar) => bar.what).join('; '), {
        hint: bars.find((bar) => bar.fix !== null)?.fix ?? undefined,
      }),
    );
  const vmidIn = (cluster: string): number | null =>
    vmidOf((observation.clusters[cluster]?.guests ?? []).map(({ vmid }) => vmid));
  const input: PlacementInput = {
    guest,
    current,
    observation,
    backup,
    memory: config.memory,
    config,
    vmidIn,
    state: context.state.read(),
    ...reservationsOfOthers(context, { guest, observation }),
    only,
  };
  const { targets, rejected } = choosePlacement(input);
  const others = targets.filter(({ cluster, node }) => cluster !== not?.cluster || node !== not.node);
  const capacityChecks = others.map((target) => ({ target, problem: roomProblem(input, target) }));
  const to = capacityChecks.find(({ problem }) => problem === null)?.target;
  const vmid = to === undefined ? null : vmidIn(to.cluster);
  if (to === undefined || vmid === null)
    throw new BlockedError(
      ...withSubject(
        refusal,
        [
          ...(others.length < targets.length ? [`${not?.node ?? ''} was already tried`] : []),
          ...rejected.map(({ what, why }) => `${what}: ${why}`),
          ...capacityChecks.map(
            ({ target, problem }) => `${target.cluster}/${target.node}: ${problem ?? ''}`,
          ),
        ].join('; '),
        { hint: rejected.find(({ fix }) => fix !== undefined)?.fix },
      ),
    );
  const { pendingCopies } = busyGuests(context);
  const queueReason = whyRestoreWaits(
    context.inventory.limits,
    pendingCopies,
    to,
    `${current.cluster}/${backup.storage}`,
  );
  if (queueReason !== null)
    throw new LockedError(
      ...withSubject(`${refusal} now`, queueReason, {
        hint: 'try again when the other restores have finished',
      }),
    );
  const api = context.apis.get(to.cluster);
  if (api === undefined) throw new FailedError(`cluster ${to.cluster} is no longer in the inventory`);
  const volid = volidInCluster(guest, to.cluster, backup.volid);
  const { changes } = planBridges(guest, config, originOf(guest, current, backup), to);
  const nets = withBridges(await api.nets(to.node, { volid }, { signal: context.signal }), changes);
  return { copy: { ...to, vmid, ...storedKind(current), epoch: 0 }, volid, nets };
}
