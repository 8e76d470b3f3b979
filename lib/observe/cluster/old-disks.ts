/**
 * Lists the volumes with the guests' vmids on the nodes' storages. Runs only on request: it takes one call per node,
 * storage and vmid.
 */

import pLimit from 'p-limit';
import { allCopies } from '../../decide/copies/find-copies.ts';
import { nextEpoch } from '../../decide/copies/next-copy.ts';
import { assess } from '../../decide/decide.ts';
import { oldDisks, type OldDisk } from '../../decide/leftovers/old-disks.ts';
import { guestLabel, type GuestKind } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { heldAt, type Privileges } from '../../model/cluster/privileges.ts';
import type { ReplicationJob } from '../../model/cluster/replication.ts';
import type { Volume } from '../../model/cluster/storage.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import { vmidOfEpoch } from '../../model/inventory/vmid-pool.ts';
import type { Runtime } from '../../model/runtime.ts';
import type { State } from '../../model/state/state.ts';
import type { PveReads } from '../../pve/api.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { withGuestDetails } from './view-details.ts';

const CONCURRENCY = 8;

export interface OldDisksInput {
  readonly inventory: Inventory;
  readonly observation: Observation;
  readonly state: State;
  readonly apis: ReadonlyMap<string, PveReads>;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
}

/** The disks that earlier copies have left, and why some storages could not be listed. */
export async function readOldDisks(
  input: OldDisksInput,
): Promise<{ readonly disks: readonly OldDisk[]; readonly problems: readonly string[] }> {
  const { inventory, observation, state, apis, runtime, signal } = input;
  const disks: OldDisk[] = [];
  const problems: string[] = [];
  const limit = pLimit(CONCURRENCY);
  const privileges = new Map<string, Privileges>();
  const jobs = new Map<string, ReplicationJob[]>();
  for (const { cluster, via, standalone } of Object.values(observation.clusters)) {
    const api = apis.get(cluster);
    if (api === undefined || via === null) continue;
    privileges.set(cluster, await readPrivileges(api, problems, signal));
    // Without the jobs a replica would be mistaken for an orphaned disk, so an error here is not caught.
    if (!standalone) jobs.set(cluster, await api.inspect.replicationJobs({ signal }));
  }
  /** vmids whose disks the token may not see, each with a storage where this was noticed. */
  const hidden = new Map<number, { readonly storage: string; readonly type: GuestKind }>();
  for (const { guest, copies } of assess(inventory, observation, state)) {
    const known = allCopies(copies);
    const type = copies.current?.type ?? 'lxc';
    for (const view of Object.values(observation.clusters)) {
      const api = apis.get(view.cluster);
      const cluster = inventory.clusters[view.cluster];
      if (view.via === null || api === undefined || cluster === undefined) continue;
      const vmids = vmidsIn(
        guest,
        view.cluster,
        known.filter((i) => i.cluster === view.cluster).map((i) => i.vmid),
      );
      // An interrupted restore leaves disks without a config at the next vmid; an outdated config database can leave
      // them at any earlier one.
      const next = nextEpoch(guest, view, Math.max(0, ...known.map(({ epoch }) => epoch)));
      if (view.cluster === guest.cluster && guest.failover.identity !== 'same-vmid')
        for (let epoch = 1; epoch <= next; epoch += 1)
          if (!vmids.includes(vmidOfEpoch(guest, epoch))) vmids.push(vmidOfEpoch(guest, epoch));
      const detailed = await withGuestDetails(
        view,
        view.guests.filter((g) => vmids.includes(g.vmid)),
        { api, cluster, runtime, signal },
      );
      problems.push(...detailed.problems.filter((problem) => !view.problems.includes(problem)));
      const unresponsive = view.nodes.filter((n) => n.apiAnswers !== true).map((n) => n.name);
      if (unresponsive.length > 0)
        problems.push(`cannot list the disks on ${unresponsive.join(', ')} (not responding)`);
      const places = view.storages.filter(
        (s, index) =>
          s.active &&
          (s.content.includes('rootdir') || s.content.includes('images')) &&
          apiResponds(view, s.node) &&
          // All nodes give the same list of a shared storage.
          !(s.shared && view.storages.findIndex((o) => o.storage === s.storage && o.active) < index),
      );
      for (const { storage, content } of places.filter((place) => !listsDisksWithoutConfig(place)))
        problems.push(
          `storage ${storage} does not list disks without a config, because it is not enabled for disk images; run \`pvesm set ${storage} --content ${[...content, 'images'].join(',')}\` on a node`,
        );
      const lists = await Promise.all(
        places.flatMap(({ node, storage }) =>
          vmids.map((vmid) =>
            limit(async (): Promise<Volume[]> => {
              if (areDisksHidden(privileges.get(view.cluster) ?? {}, storage, vmid))
                hidden.set(vmid, { storage, type });
              try {
                return await api.volumes(node, storage, vmid, { signal });
              } catch (error) {
                rethrowUnlessRequestFailed(error, signal);
                problems.push(messageOf(error));
                return [];
              }
            }),
          ),
        ),
      );
      disks.push(...oldDisks(guest, detailed, copies, lists.flat(), jobs.get(view.cluster) ?? []));
    }
  }
  const unseen = [...hidden].toSorted(([a], [b]) => a - b);
  const [first] = unseen;
  const guestLabels = (['lxc', 'qemu'] as const).flatMap((kind) => {
    const vmids = unseen.flatMap(([vmid, { type }]) => (type === kind ? [vmid] : []));
    return vmids[0] === undefined
      ? []
      : [[guestLabel({ vmid: vmids[0], type: kind }), ...vmids.slice(1)].join(', ')];
  });
  if (first !== undefined)
    problems.push(
      `the token lacks the privilege to list the disks of ${guestLabels.join(', ')}; add VM.Config.Disk to its role, or run \`pvesm list ${first[1].storage} --vmid ${first[0]}\` on each node`,
    );
  return { disks, problems: [...new Set(problems)] };
}

/**
 * The token's privileges, by path. Proxmox VE silently omits a guest's disks from a storage's list if the token may not
 * change them.
 */
async function readPrivileges(
  api: PveReads,
  problems: string[],
  signal: AbortSignal | undefined,
): Promise<Privileges> {
  try {
    return await api.inspect.privileges({ signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    problems.push(messageOf(error));
    return {};
  }
}

/** Whether a storage's list leaves out the disks of this vmid for a token with these privileges. */
export function areDisksHidden(privileges: Privileges, storage: string, vmid: number): boolean {
  return (
    !heldAt(privileges, `/storage/${storage}`).has('Datastore.Allocate') &&
    !heldAt(privileges, `/vms/${vmid}`).has('VM.Config.Disk')
  );
}

/** A disk without a config counts as `images`, so a storage for containers only leaves it out of its list. */
export function listsDisksWithoutConfig({ content }: { readonly content: readonly string[] }): boolean {
  return content.includes('images');
}

/** The guest's own vmid, and those of its copies. */
function vmidsIn(guest: ProtectedGuest, cluster: string, known: readonly number[]): number[] {
  const own = cluster === guest.cluster ? [guest.vmid] : [];
  return [...new Set([...own, ...known])];
}
