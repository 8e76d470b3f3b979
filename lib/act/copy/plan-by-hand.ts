/** Plans a restore by hand, from a fresh look. */
import { lossOf } from '../../decide/backups/choose.ts';
import { refusalBeforeRestore } from '../../decide/proof/before-restore.ts';
import { apiAnswers } from '../../model/alive.ts';
import { ctOrVm, kindOnly } from '../../model/guest-kind.ts';
import { detailOfCopy } from '../../model/lookup.ts';
import { targetNamed } from '../../decide/copies/clusters-and-vmids.ts';
import type { Incarnations } from '../../decide/copies/incarnations.ts';
import { nextEpoch, vmidElsewhere } from '../../decide/copies/next-copy.ts';
import { placeByHand, type HandRestore } from '../../decide/target/by-hand.ts';
import { BlockedError, FailedError, InputError } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import type { Observation } from '../../model/observation.ts';
import type { Incarnation } from '../../model/decision.ts';
import { vmidOfEpoch } from '../../model/vmid-pool.ts';
import type { ActContext } from '../operation/context.ts';
import { promisedToOthers } from '../operation/running.ts';
import type { RestoreRequest } from './by-hand.ts';
import { addOnbootOff } from './kept-off.ts';
import { findCurrent, refuseOutdated, usableBackup } from '../operation/current.ts';
import { observeClosely } from '../operation/observe-closely.ts';

/** The request as a person types it. */
export interface RestoreWish {
  /** `NODE` or `CLUSTER/NODE`; undefined: the first node of the container's list that can take it. */
  readonly to?: string | undefined;
  readonly vmid?: number | undefined;
  /** A volid; undefined: the newest usable one. */
  readonly backup?: string | undefined;
  /** Restores the next copy, which takes over the service. */
  readonly start: boolean;
}

export type RestorePlan = RestoreRequest & Pick<HandRestore, 'losses'>;

/** Throws InputError, InconclusiveError, FailedError or BlockedError with the obstacle. */
export async function planRestore(
  context: ActContext,
  container: Container,
  wish: RestoreWish,
): Promise<RestorePlan> {
  const { name } = container;
  const { start } = wish;
  if (wish.vmid !== undefined && !isVmid(wish.vmid))
    throw new InputError('--vmid needs a whole number from 100 to 999999999');
  const observation = await observeClosely(context, container, { named: wish.backup });
  const seen = findCurrent(context, container, observation);
  const { current } = seen;
  refuseOutdated(container, observation, current);
  if (start) assertMayStart(container, seen, current, observation);
  else if (wish.vmid === undefined)
    throw new InputError('as which vmid? `restore NAME --vmid N`, or --start for the next copy');
  const epoch = nextEpoch(container, observation.clusters[container.cluster], current.epoch);
  const nextIn = (cluster: string): number | null =>
    cluster === container.cluster
      ? vmidOfEpoch(container, epoch)
      : vmidElsewhere(container, cluster, observation.clusters[cluster]?.guests ?? []);
  const vmidIn = (cluster: string): number | null => (start ? nextIn(cluster) : (wish.vmid ?? null));
  const chosen = usableBackup(context, { container, current, observation, named: wish.backup });
  const config = chosen.archived?.config ?? null;
  const place = placeByHand(
    {
      container,
      current,
      observation,
      backup: chosen,
      memory: config?.memory ?? null,
      config,
      vmidIn,
      ...promisedToOthers(context, { container, observation }),
      only: wish.to === undefined ? undefined : targetNamed(container, wish.to),
    },
    start,
  );
  const { to, bars, losses } = place;
  if (to === null || bars.length > 0)
    throw new BlockedError(`${name} can't be restored: ${bars.map((bar) => bar.what).join('; ')}`, {
      hint: bars.find((bar) => bar.fix !== null)?.fix ?? undefined,
    });
  const vmid = vmidIn(to.cluster);
  if (vmid === null) throw new FailedError(`${name} has no free vmid in cluster ${to.cluster}`);
  if (wish.vmid !== undefined && vmid !== wish.vmid)
    throw new InputError(`the next copy of ${name} is ${ctOrVm({ ...current, vmid })}: leave --vmid away`);
  const plan = {
    container: place.container,
    backup: chosen,
    to,
    vmid,
    startAfter: start ? current : null,
    epoch: start ? epoch : 0,
    sourceAlive: apiAnswers(observation.clusters[current.cluster], current.node),
    losses,
  };
  if (start) await assertCouldStart(context, plan, current, wish);
  return plan;
}

/** Asks the start gate before the restore, which may take hours. Its reads have to be fresh, so it takes its own. */
async function assertCouldStart(
  context: ActContext,
  { container, backup, to, vmid, epoch }: RestorePlan,
  from: Incarnation,
  wish: RestoreWish,
): Promise<void> {
  const look = { neighbours: true, backups: false, suspects: [from] };
  const observation = await observeClosely(context, container, look);
  await addOnbootOff(context, container, observation, from);
  const now = context.runtime.clock.now();
  const hours = Math.max(1, Math.ceil(lossOf(backup, { now }) / 3_600_000) + 1);
  const refusal = refusalBeforeRestore(
    {
      container,
      copy: { ...to, vmid, ...kindOnly(backup), epoch },
      from,
      inventory: context.inventory,
      observation,
      now,
      state: context.state.read(),
    },
    wish.backup === undefined ? '' : ` --backup ${backup.volid} --accept-data-loss ${hours}h`,
  );
  if (refusal !== null)
    throw new BlockedError(
      `${container.name} was not restored, because the copy could not be started: ${refusal.reasons.join('; ')}`,
      { hint: refusal.fix },
    );
}

/** The obstacles that are known before a backup and a target are chosen. */
function assertMayStart(
  { name, mode }: Container,
  { problems, pending }: Incarnations,
  current: Incarnation,
  observation: Observation,
): void {
  if (problems.length > 0 || pending.length > 0)
    throw new BlockedError(
      `${name}: ${[...problems, ...pending.map((p) => `${ctOrVm(p)} is an unfinished copy`)].join('; ')}`,
    );
  if (detailOfCopy(observation, current)?.status === 'running')
    throw new BlockedError(`${name}: ${ctOrVm(current)} runs on ${current.node}, so no copy is started`, {
      hint: `move it: \`proxwarden failover ${name} --planned\``,
    });
  if (mode !== 'protect')
    throw new BlockedError(`${name} is mode: ${mode}, which never starts anything`, {
      hint: `set mode: protect, or restore it stopped: \`proxwarden restore ${name} --vmid N\``,
    });
}

function isVmid(vmid: number): boolean {
  return Number.isInteger(vmid) && vmid >= 100 && vmid <= 999_999_999;
}
