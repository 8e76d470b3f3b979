/**
 * Lists the volumes with the containers' vmids on the nodes' storages. Runs only on request: it takes a call per node, storage
 * and vmid.
 */
import { apiAnswers } from '../model/alive.ts';
import pLimit from 'p-limit';
import { assess } from '../decide/decide.ts';
import type { Observation } from '../model/observation.ts';
import type { Volume } from '../model/storage.ts';
import { heldAt, type Privileges } from '../model/privileges.ts';
import { oldDisks, type OldDisk } from '../decide/leftovers/old-disks.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../errors.ts';
import type { Container, Inventory } from '../model/inventory.ts';
import type { PveReads } from '../pve/api.ts';
import type { State } from '../model/state.ts';
import { addDetails } from './additions.ts';
import type { Runtime } from '../model/runtime.ts';
import { allCopies } from '../decide/copies/incarnations.ts';
import { nextEpoch } from '../decide/copies/next-copy.ts';
import { ctOrVm, type GuestKind } from '../model/guest-kind.ts';
import { vmidOfEpoch } from '../model/vmid-pool.ts';

const CONCURRENCY = 8;

export interface OldDisksInput {
  readonly inventory: Inventory;
  readonly observation: Observation;
  readonly state: State;
  readonly apis: ReadonlyMap<string, PveReads>;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
}

/** The disks that earlier copies have left, and why some storages could not be looked at. */
export async function readOldDisks(
  input: OldDisksInput,
): Promise<{ readonly disks: readonly OldDisk[]; readonly problems: readonly string[] }> {
  const { inventory, observation, state, apis, runtime, signal } = input;
  const disks: OldDisk[] = [];
  const problems: string[] = [];
  const limit = pLimit(CONCURRENCY);
  const held = new Map<string, Privileges>();
  for (const { cluster, via } of Object.values(observation.clusters)) {
    const api = apis.get(cluster);
    if (api !== undefined && via !== null) held.set(cluster, await privilegesOf(api, problems, signal));
  }
  /** vmids whose disks the token may not see, each with a storage where this was noticed. */
  const hidden = new Map<number, { readonly storage: string; readonly type: GuestKind }>();
  for (const { container, incarnations } of assess(inventory, observation, state)) {
    const known = allCopies(incarnations);
    const type = incarnations.current?.type ?? 'lxc';
    for (const view of Object.values(observation.clusters)) {
      const api = apis.get(view.cluster);
      const cluster = inventory.clusters[view.cluster];
      if (view.via === null || api === undefined || cluster === undefined) continue;
      const vmids = vmidsIn(
        container,
        view.cluster,
        known.filter((i) => i.cluster === view.cluster).map((i) => i.vmid),
      );
      // An interrupted restore leaves disks without a config at the next vmid, and an outdated config database at any earlier one.
      const next = nextEpoch(container, view, Math.max(0, ...known.map(({ epoch }) => epoch)));
      if (view.cluster === container.cluster && container.failover.identity !== 'same-vmid')
        for (let epoch = 1; epoch <= next; epoch += 1)
          if (!vmids.includes(vmidOfEpoch(container, epoch))) vmids.push(vmidOfEpoch(container, epoch));
      await addDetails(
        view,
        view.guests.filter((g) => vmids.includes(g.vmid)),
        { api, cluster, runtime, signal },
      );
      const silent = view.nodes.filter((n) => n.apiAnswers !== true).map((n) => n.name);
      if (silent.length > 0)
        problems.push(`${silent.join(', ')} does not answer: what disks are there can't be seen`);
      const places = view.storages.filter(
        (s, index) =>
          s.active &&
          (s.content.includes('rootdir') || s.content.includes('images')) &&
          apiAnswers(view, s.node) &&
          // All nodes give the same list of a shared storage.
          !(s.shared && view.storages.findIndex((o) => o.storage === s.storage && o.active) < index),
      );
      const lists = await Promise.all(
        places.flatMap(({ node, storage }) =>
          vmids.map((vmid) =>
            limit(async (): Promise<Volume[]> => {
              if (isHidden(held.get(view.cluster) ?? {}, storage, vmid)) hidden.set(vmid, { storage, type });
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
      disks.push(...oldDisks(container, view, incarnations, lists.flat()));
    }
  }
  const unseen = [...hidden].toSorted(([a], [b]) => a - b);
  const [first] = unseen;
  const whose = (['lxc', 'qemu'] as const).flatMap((kind) => {
    const vmids = unseen.flatMap(([vmid, { type }]) => (type === kind ? [vmid] : []));
    return vmids[0] === undefined
      ? []
      : [[ctOrVm({ vmid: vmids[0], type: kind }), ...vmids.slice(1)].join(', ')];
  });
  if (first !== undefined)
    problems.push(
      `the token may not see the disks of ${whose.join(', ')}: give its role VM.Config.Disk, or type \`pvesm list ${first[1].storage} --vmid ${first[0]}\` on each node`,
    );
  return { disks, problems: [...new Set(problems)] };
}

/**
 * The token's privileges, by path. Proxmox VE silently leaves a guest's disks out of a storage's list if the asking token may
 * not change them.
 */
async function privilegesOf(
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
export function isHidden(held: Privileges, storage: string, vmid: number): boolean {
  return (
    !heldAt(held, `/storage/${storage}`).has('Datastore.Allocate') &&
    !heldAt(held, `/vms/${vmid}`).has('VM.Config.Disk')
  );
}

/** The container's own vmid, and those of its copies. */
function vmidsIn(container: Container, cluster: string, known: readonly number[]): number[] {
  const own = cluster === container.cluster ? [container.vmid] : [];
  return [...new Set([...own, ...known])];
}
