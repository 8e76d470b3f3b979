/** Lists all backups of a container on its backup storage, of any copy, with the configs inside. Reads only. */
import { lineagesAt } from '../../model/lookup.ts';
import type { BackupView } from '../../model/storage.ts';
import type { Incarnation } from '../../model/decision.ts';
import type { Lineage } from '../../model/lineage.ts';
import { containerIn } from '../../decide/copies/clusters-and-vmids.ts';
import { standbyVmids } from '../../model/standby.ts';
import { poolSize, vmidOfEpoch } from '../../model/vmid-pool.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { FailedError } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import { readStore } from '../../observe/backups.ts';
import type { ActContext } from '../operation/context.ts';
import { findCurrent } from '../operation/current.ts';
import { observeClosely } from '../operation/observe-closely.ts';

export interface ContainerBackups {
  readonly current: Incarnation;
  /** Why it is not certain which copy is the current one. */
  readonly problems: readonly string[];
  /** MACs that identify the container's backups; empty: not known. */
  readonly macs: readonly string[];
  readonly backups: readonly BackupView[];
  /** The lineage line of the current copy; null: it has none. */
  readonly line: Lineage | null;
  /** The node through which they were listed. */
  readonly node: string;
}

/**
 * Throws InconclusiveError without a quorate view, FailedError when the container isn't in the cluster or no node that
 * answers can list its backup storage.
 */
export async function containerBackups(context: ActContext, container: Container): Promise<ContainerBackups> {
  const { name, vmid } = container;
  const observation = await observeClosely(context, container, { backups: false });
  const record = context.state.read().containers[name];
  const { current, problems } = findCurrent(context, container, observation);
  const { cluster } = current;
  const view = observation.clusters[cluster];
  const api = context.apis.get(cluster);
  if (view === undefined || api === undefined)
    throw new FailedError(`${name}: cluster ${cluster} is not in the inventory any more`);
  const macs = knownMacs(container, current, observation, record);
  const elsewhere = Object.values(container.elsewhere).flatMap((there) => there.vmids);
  // The vmids that copies may have had; earlier versions took the first nine in turn.
  const pool = Array.from({ length: Math.min(current.epoch, poolSize(container)) }, (_, index) =>
    vmidOfEpoch(container, index + 1),
  );
  const vmids = new Set([vmid, current.vmid, ...container.failover.vmids, ...pool, ...elsewhere]);
  const {
    backups: found,
    node,
    problem,
  } = await readStore({
    api,
    view,
    storage: containerIn(container, cluster).backup.storage,
    wanted: new Map([...vmids, ...standbyVmids(vmid)].map((one) => [one, macs])),
    damaged: context.state.read().damagedBackups,
    all: true,
    signal: context.signal,
  });
  if (node === null) throw new FailedError(`${name}: ${problem ?? 'its backups could not be listed'}`);
  // A backup job may also have backed up a standby while it waited, which is no backup of the guest.
  const backups = found.filter((one) => vmids.has(one.vmid) || one.archived?.lineage?.container === name);
  const line = lineagesAt(view, current.vmid).find((l) => l.node === current.node)?.line ?? null;
  return { current, problems, macs, line, backups: backups.toSorted((a, b) => b.at - a.at), node };
}
