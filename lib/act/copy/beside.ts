/**
 * Prepares a copy beside a container that runs on: a test copy, or a standby. A fresh look finds the backup that a failover
 * would use now, and a node with room for it.
 */
import { kindOnly } from '../../model/guest-kind.ts';
import { volidIn } from '../../decide/copies/clusters-and-vmids.ts';
import type { RestoreIssue } from '../../decide/target/issue.ts';
import { place, type PlacementInput } from '../../decide/target/placement.ts';
import { turnOf } from '../../decide/target/restore-slots.ts';
import { BlockedError, FailedError, LockedError, withSubject } from '../../errors.ts';
import type { Incarnation } from '../../model/decision.ts';
import type { ArchivedConfig } from '../../model/guest-config.ts';
import type { Container, Target } from '../../model/inventory.ts';
import type { Nets } from '../../model/nets.ts';
import type { Observation } from '../../model/observation.ts';
import type { BackupView } from '../../model/storage.ts';
import type { ActContext } from '../operation/context.ts';
import { busyContainers, promisedToOthers, refuseBusy } from '../operation/running.ts';
import type { Copy } from './copy.ts';
import { findCurrent, refuseOutdated, usableBackup } from '../operation/current.ts';
import { observeClosely } from '../operation/observe-closely.ts';

export interface Original {
  readonly observation: Observation;
  readonly current: Incarnation;
  readonly backup: BackupView;
  /** The config inside the backup. */
  readonly config: ArchivedConfig;
}

/**
 * `backup`: a volid; undefined: the one that a failover would use. Throws LockedError, InconclusiveError or FailedError with
 * the obstacle.
 */
export async function lookAtOriginal(
  context: ActContext,
  container: Container,
  named: string | undefined,
): Promise<Original> {
  const { name } = container;
  refuseBusy(context, container);
  const observation = await observeClosely(context, container, { services: false });
  const { current } = findCurrent(context, container, observation);
  refuseOutdated(container, observation, current);
  const backup = usableBackup(context, { container, current, observation, named });
  if (backup.archived === null)
    throw new FailedError(...withSubject(name, `the config inside ${backup.volid} can't be read`));
  return { observation, current, backup, config: backup.archived.config };
}

export interface Beside {
  /** The beginning of a refusal: `dns can't be tested`, `dns gets no standby`. */
  readonly refusal: string;
  /** The container's entry, as it applies to the copy. */
  readonly container: Container;
  /** Reasons against any copy at all. */
  readonly bars: readonly Pick<RestoreIssue, 'what' | 'fix'>[];
  /** Chooses a free vmid of those that the copy may have; null: none is free. `taken`: the vmids of all guests in the cluster. */
  readonly vmidOf: (taken: readonly number[]) => number | null;
  /** Why a node has no room for the copy. */
  readonly roomProblem: (input: PlacementInput, target: Target) => string | null;
  /** The only node that may take the copy; undefined: where a failover would go. */
  readonly only: Target | undefined;
  /** A node that must not take the copy. */
  readonly not?: Target | undefined;
}

export interface Place {
  readonly copy: Copy;
  /** The backup's volid in the copy's cluster. */
  readonly volid: string;
  /** The network cards in the backup's config. */
  readonly nets: Nets;
}

/** Throws BlockedError with the obstacle, and LockedError when waiting is enough. */
export async function placeBeside(
  context: ActContext,
  { observation, current, backup, config }: Original,
  { refusal, container, bars, vmidOf, roomProblem, only, not }: Beside,
): Promise<Place> {
  if (bars.length > 0)
    throw new BlockedError(
      ...withSubject(refusal, bars.map((bar) => bar.what).join('; '), {
        hint: bars.find((bar) => bar.fix !== null)?.fix ?? undefined,
      }),
    );
  const vmidIn = (cluster: string): number | null =>
    vmidOf((observation.clusters[cluster]?.guests ?? []).map(({ vmid }) => vmid));
  const input: PlacementInput = {
    container,
    current,
    observation,
    backup,
    memory: config.memory,
    config,
    vmidIn,
    state: context.state.read(),
    ...promisedToOthers(context, { container, observation }),
    only,
  };
  const { targets, rejected } = place(input);
  const others = targets.filter(({ cluster, node }) => cluster !== not?.cluster || node !== not.node);
  const rooms = others.map((target) => ({ target, problem: roomProblem(input, target) }));
  const to = rooms.find(({ problem }) => problem === null)?.target;
  const vmid = to === undefined ? null : vmidIn(to.cluster);
  if (to === undefined || vmid === null)
    throw new BlockedError(
      ...withSubject(
        refusal,
        [
          ...(others.length < targets.length ? [`${not?.node ?? ''} has tried it`] : []),
          ...rejected.map(({ what, why }) => `${what}: ${why}`),
          ...rooms.map(({ target, problem }) => `${target.cluster}/${target.node}: ${problem ?? ''}`),
        ].join('; '),
        { hint: rejected.find(({ fix }) => fix !== undefined)?.fix },
      ),
    );
  const { underWay } = busyContainers(context);
  const turn = turnOf(context.inventory.limits, underWay, to, `${current.cluster}/${backup.storage}`);
  if (turn !== null)
    throw new LockedError(...withSubject(`${refusal} now`, turn, { hint: 'try again when that is over' }));
  const api = context.apis.get(to.cluster);
  if (api === undefined) throw new FailedError(`cluster ${to.cluster} is not in the inventory any more`);
  const volid = volidIn(container, to.cluster, backup.volid);
  const nets = await api.nets(to.node, { volid }, { signal: context.signal });
  return { copy: { ...to, vmid, ...kindOnly(current), epoch: 0 }, volid, nets };
}
