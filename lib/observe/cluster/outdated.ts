/**
 * Marks the views that lack a current copy that the state has recorded. Read-only.
 *
 * The lineage in the guests' notes decides which copy is current. If the cluster shows only older copies than the one
 * that ProxWarden has recorded, its configs may be outdated. ProxWarden then changes nothing in that cluster, unless
 * one of the online nodes was also online during the failover. It also leaves a guest alone whose copy has disks but no
 * config. An older copy that runs beside the recorded one is still stopped.
 */

import { findOutdatedEntries } from '../../decide/copies/outdated-view.ts';
import { diskContent, isTask } from '../../model/cluster/guest-kind.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import { staleQuorumNode, apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { OutdatedEntry } from '../../model/cluster/outdated-view.ts';
import { withReadings, withViews, type Reading } from '../../model/cluster/reading.ts';
import type { Copy } from '../../model/decision.ts';
import { type TaskListEntry, isSuccessStatus } from '../../pve/replies/guest.ts';
import { rethrowUnlessRequestFailed, orUnknown } from '../../util/errors.ts';
import type { ObserveInput } from '../input.ts';
import { areDisksHidden, listsDisksWithoutConfig } from './old-disks.ts';
import { mapViews, NODE_DEADLINE_MS, type ViewDeps } from './view.ts';

type OutdatedContext = Pick<ObserveInput, 'inventory' | 'state'>;

/** Marks the views based on their guest lists, so that the next reads cover the recorded copies. */
export function withSuspectedOutdated(context: OutdatedContext, observation: Observation): Observation {
  const views = Object.values(observation.clusters).map((view) =>
    withOutdated(view, findOutdatedEntries(view, { ...context, observation })),
  );
  return withViews(observation, ...views);
}

/** Marks the views again when all configs have been read, and leaves out the copies that an operator has removed. */
export function withConfirmedOutdated(
  context: OutdatedContext,
  observation: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
): Promise<Observation> {
  return mapViews(observation, deps, async (view, d) => {
    const suspects = findOutdatedEntries(view, { ...context, observation });
    const [entries, qdevice] = await Promise.all([
      Promise.all(suspects.map((entry) => confirmEntry(view, entry, d))),
      readQdevice(view, context, d),
    ]);
    return withOutdated(withReadings(view, qdevice), entries.flat());
  });
}

function withOutdated(view: ClusterView, entries: readonly OutdatedEntry[]): ClusterView {
  return { ...view, outdated: entries.length === 0 ? undefined : entries };
}

/** The entry with its disks; none if the copy was removed. If that can't be read, the entry stays. */
async function confirmEntry(
  view: ClusterView,
  entry: OutdatedEntry,
  deps: ViewDeps,
): Promise<OutdatedEntry[]> {
  const { copy } = entry;
  if (entry.cause === 'missed' || !apiResponds(view, copy.node)) return [entry];
  try {
    if (await wasDestroyed(view, copy, deps)) return [];
    const disks = await disksOf(view, copy, deps);
    if (disks !== null && disks.length > 0) return [{ ...entry, disks }];
    // An older config at the copy's vmid must never be mistaken for the copy's own.
    return disks === null || guestsAt(view, copy.vmid).length > 0 ? [entry] : [];
  } catch (error) {
    rethrowUnlessRequestFailed(error, deps.signal);
    return [entry];
  }
}

/**
 * The volumes with the copy's vmid on its node; null: they may be hidden, as they are from the token that `init` creates.
 */
async function disksOf(
  { storages }: ClusterView,
  copy: Copy,
  { api, signal }: ViewDeps,
): Promise<string[] | null> {
  const options = { signal, timeoutMs: NODE_DEADLINE_MS };
  const here = storages.filter(
    ({ node, content }) => node === copy.node && content.includes(diskContent(copy)),
  );
  const privileges = await api.inspect.privileges(options);
  const isListed = (place: ClusterView['storages'][number]): boolean =>
    place.active && listsDisksWithoutConfig(place) && !areDisksHidden(privileges, place.storage, copy.vmid);
  // A node that has just booted has not reported its storages yet.
  if (here.length === 0 || !here.every(isListed)) return null;
  const lists = await Promise.all(
    here.map(({ storage }) => api.volumes(copy.node, storage, copy.vmid, options)),
  );
  return lists.flat().map(({ volid }) => volid);
}

/** Whether the guest at the copy's vmid was destroyed, or overwritten by an operator's restore, since the copy took over. */
async function wasDestroyed(
  view: ClusterView,
  { node, vmid, since }: Copy,
  { api, signal }: ViewDeps,
): Promise<boolean> {
  const read = (on: string) => api.tasks(on, { vmid, since }, { signal, timeoutMs: NODE_DEADLINE_MS });
  const own = await read(node);
  // A node lists only its own tasks, and the copy may have left since the last poll.
  const others = own.some(({ type }) => type.endsWith('migrate'))
    ? view.nodes.filter(({ name }) => name !== node && apiResponds(view, name))
    : [];
  const tasks = [own, ...(await Promise.all(others.map(({ name }) => read(name))))].flat();
  const isReplaced = (task: TaskListEntry): boolean => !task.ours && isTask(task, 'restore');
  return tasks.some(
    (task) => (isReplaced(task) || isTask(task, 'destroy')) && isSuccessStatus(task.exitstatus),
  );
}

/** Reads once per outage whether a QDevice votes. `fence on` needs that later, when no node can be queried. */
async function readQdevice(
  view: ClusterView,
  { state }: OutdatedContext,
  { api, signal }: ViewDeps,
): Promise<Reading> {
  const { cluster, nodes, quorate } = view;
  // Proxmox VE supports a QDevice only with an even number of nodes.
  if (!quorate || nodes.length % 2 === 1) return {};
  if (nodes.every(({ online }) => online) && staleQuorumNode(view) === undefined) return {};
  const known = state.clusters[cluster]?.hasQdevice;
  if (known !== undefined) return { hasQdevice: known };
  const device = await orUnknown(api.inspect.qdevice({ signal, timeoutMs: NODE_DEADLINE_MS }), signal);
  return device === undefined ? {} : { hasQdevice: device !== null };
}
