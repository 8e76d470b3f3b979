/** Plans a manual restore from a fresh observation. */

import { dataLossMs } from '../../../decide/backups/choose.ts';
import { newestOnboot } from '../../../decide/backups/onboot.ts';
import { parseTarget } from '../../../decide/copies/clusters-and-vmids.ts';
import type { Copies } from '../../../decide/copies/find-copies.ts';
import { nextEpoch, vmidInOtherCluster, vmidsOutside } from '../../../decide/copies/next-copy.ts';
import { problemAdvice } from '../../../decide/copies/problem-advice.ts';
import { placeManualRestore, type ManualPlacement } from '../../../decide/placement/manual-restore.ts';
import {
  rootDigests,
  rootSettingIssues,
  savedRootSettings,
} from '../../../decide/placement/root-settings.ts';
import { refusalBeforeRestore } from '../../../decide/proof/before-restore.ts';
import { guestLabel, storedKind } from '../../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { Copy } from '../../../model/decision.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { vmidOfEpoch } from '../../../model/inventory/vmid-pool.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { advice, type Step } from '../../../util/advice.ts';
import { BlockedError, FailedError, InputError } from '../../../util/errors.ts';
import { HOUR_MS } from '../../../util/units.ts';
import type { ActContext } from '../../operation/context.ts';
import {
  refuseOtherInstance,
  findCurrentCopy,
  refuseOutdated,
  usableBackup,
} from '../../operation/current-copy.ts';
import { observeGuestFresh } from '../../operation/observe-fresh.ts';
import { reservationsOfOthers } from '../../operation/running.ts';
import { withOnbootOff } from '../onboot-by-shell.ts';
import type { ManualRestoreRequest } from './manual-restore.ts';

/** The options as given on the command line. */
export interface RestoreOptions {
  /** `NODE` or `CLUSTER/NODE`; undefined: the first node in the guest's list that can take it. */
  readonly to?: string | undefined;
  readonly vmid?: number | undefined;
  /** A volid; undefined: the newest usable one. */
  readonly backup?: string | undefined;
  /** Restores the next copy, which takes over the service. */
  readonly start: boolean;
  readonly approveSettings?: string | undefined;
}

export type RestorePlan = ManualRestoreRequest & Pick<ManualPlacement, 'losses'>;

/** Throws InputError, InconclusiveError, FailedError or BlockedError with the obstacle. */
export async function planRestore(
  context: ActContext,
  guest: ProtectedGuest,
  options: RestoreOptions,
): Promise<RestorePlan> {
  const { name } = guest;
  const { start } = options;
  if (options.vmid !== undefined && !isVmid(options.vmid))
    throw new InputError('--vmid must be an integer from 100 to 999999999');
  const observation = await observeGuestFresh(context, guest, { requestedBackup: options.backup });
  const seen = findCurrentCopy(context, guest, observation);
  const { current } = seen;
  refuseOutdated(guest, observation, current);
  refuseOtherInstance(context, guest, observation);
  if (start) assertMayStart(guest, seen, current, observation);
  else if (options.vmid === undefined)
    throw new InputError(
      'specify --vmid N to restore a stopped copy, or --start to restore and start the next copy',
    );
  const state = context.state.read();
  const outside = vmidsOutside(guest, observation, state, [current, ...seen.superseded]);
  const epoch = nextEpoch(guest, observation.clusters[guest.cluster], current.epoch, outside(guest.cluster));
  const nextIn = (cluster: string): number | null =>
    cluster === guest.cluster
      ? vmidOfEpoch(guest, epoch)
      : vmidInOtherCluster(guest, cluster, observation.clusters[cluster]?.guests ?? [], outside(cluster));
  const vmidIn = (cluster: string): number | null => (start ? nextIn(cluster) : (options.vmid ?? null));
  const chosen = usableBackup(context, { guest, current, observation, named: options.backup });
  const config = chosen.archived?.config ?? null;
  const place = placeManualRestore(
    {
      guest,
      current,
      observation,
      backup: chosen,
      memory: config?.memory ?? null,
      config,
      vmidIn,
      ...reservationsOfOthers(context, { guest, observation }),
      only: options.to === undefined ? undefined : parseTarget(guest, options.to),
    },
    start,
  );
  const { to, losses } = place;
  const trust = {
    ...savedRootSettings(state.containers[name], detailOfCopy(observation, current)?.config),
    approval: options.approveSettings,
  };
  const command = restoreStep(name, chosen.volid, options);
  const bars = [...(config === null ? [] : rootSettingIssues(guest, config, trust, command)), ...place.bars];
  if (to === null || bars.length > 0)
    throw new BlockedError(`cannot restore ${name}: ${bars.map((bar) => bar.what).join('; ')}`, {
      hint: bars.find((bar) => bar.fix !== null)?.fix ?? undefined,
    });
  const vmid = vmidIn(to.cluster);
  if (vmid === null) throw new FailedError(`${name} has no free vmid in cluster ${to.cluster}`);
  if (options.vmid !== undefined && vmid !== options.vmid)
    throw new InputError(`the next copy of ${name} is ${guestLabel({ ...current, vmid })}; omit --vmid`);
  const sourceAlive = apiResponds(observation.clusters[current.cluster], current.node);
  const plan = {
    guest: place.guest,
    backup: chosen,
    to,
    vmid,
    type: chosen.type,
    startAfter: start ? current : null,
    epoch: start ? epoch : 0,
    sourceAlive,
    // An operator had to set onboot=0 on a reachable original for this command, so that value says nothing.
    onboot: start && !sourceAlive ? newestOnboot(guest, current, observation, state.containers[name]) : null,
    rootSettings: config === null ? undefined : rootDigests(config),
    losses,
  };
  if (start) await assertCouldStart(context, plan, current, options);
  return plan;
}

/** The command that repeats this restore. */
function restoreStep(name: string, volid: string, { start, vmid, to }: RestoreOptions): Step {
  return proxwarden('restore', name, { start, vmid: start ? undefined : vmid, backup: volid, to });
}

/**
 * Evaluates the start gate before the restore, which may take hours. Observes again, because the gate needs fresh
 * reads.
 */
async function assertCouldStart(
  context: ActContext,
  { guest, backup, to, vmid, epoch }: RestorePlan,
  from: Copy,
  options: RestoreOptions,
): Promise<void> {
  const observeOptions = { neighbours: true, backups: false, suspects: [from] };
  const seen = await observeGuestFresh(context, guest, observeOptions);
  const observation = await withOnbootOff(context, guest, seen, from);
  const now = context.runtime.clock.now();
  const hours = Math.max(1, Math.ceil(dataLossMs(backup, { now }) / HOUR_MS) + 1);
  const refusal = refusalBeforeRestore(
    {
      guest,
      copy: { ...to, vmid, ...storedKind(backup), epoch },
      from,
      inventory: context.inventory,
      observation,
      now,
      state: context.state.read(),
    },
    options.backup === undefined ? {} : { backup: backup.volid, 'accept-data-loss': `${hours}h` },
  );
  if (refusal !== null)
    throw new BlockedError(
      `${guest.name} was not restored because the copy would not be allowed to start: ${refusal.reasons.join('; ')}`,
      { hint: refusal.fix },
    );
}

/** The obstacles that are known before a backup and a target are chosen. */
function assertMayStart(
  { name, mode }: ProtectedGuest,
  copies: Copies,
  current: Copy,
  observation: Observation,
): void {
  const { problems, pending } = copies;
  if (problems.length > 0 || pending.length > 0)
    throw new BlockedError(
      `${name}: ${[...problems, ...pending.map((p) => `${guestLabel(p)} is an incomplete copy`)].join('; ')}`,
      { hint: problems.length === 0 ? null : problemAdvice(copies).fix },
    );
  if (detailOfCopy(observation, current)?.status === 'running')
    throw new BlockedError(
      `${name}: ${guestLabel(current)} is running on ${current.node}, so a copy cannot be started`,
      {
        hint: advice`to move it, run ${proxwarden('failover', name, { planned: true })}`,
      },
    );
  if (mode !== 'protect')
    throw new BlockedError(`${name} has mode: ${mode}, so ProxWarden never starts it`, {
      hint: advice`set mode: protect, or run ${proxwarden('restore', name, { vmid: 'N' })} to restore it without starting it`,
    });
}

function isVmid(vmid: number): boolean {
  return Number.isInteger(vmid) && vmid >= 100 && vmid <= 999_999_999;
}
