/** Reads the sizes for the budget of `backup.copy`: the archives on the nodes, and the data in thin volumes. Read-only. */

import { transferProblemOf, nodeStoragesOf, type NodeStorage } from '../../../decide/backups/keepers.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { BackupJob } from '../../../model/cluster/storage.ts';
import type { Inventory, ProtectedGuest, ShellConfig } from '../../../model/inventory/inventory.ts';
import type { Runtime } from '../../../model/runtime.ts';
import type { State } from '../../../model/state/state.ts';
import type { PveReads } from '../../../pve/api.ts';
import { parseVolumeUse } from '../../../shell/volume-use.ts';
import { orUnknown, PveError } from '../../../util/errors.ts';
import { groupBy } from '../../../util/lists.ts';
import { plainText } from '../../../util/text.ts';
import { HOUR_MS } from '../../../util/units.ts';
import type { ArchiveFacts, ClusterFacts, NodeFacts } from '../decide/facts.ts';

/** An archive that is older than this is not waiting for its copy. */
const COPYING_MS = 6 * HOUR_MS;

interface ArchiveFactsInput {
  readonly api: PveReads;
  readonly shell: ShellConfig;
  readonly nodes: readonly Pick<NodeFacts, 'name' | 'ip'>[];
  /** The storages to list. */
  readonly places: readonly NodeStorage[];
  readonly runtime: Pick<Runtime, 'shell' | 'clock'>;
  readonly signal: AbortSignal | undefined;
}

/** Throws PveError, because a budget without these sizes would refuse guests that fit. */
export async function readArchiveFacts(input: ArchiveFactsInput): Promise<ArchiveFacts> {
  const { api, shell, nodes, places, runtime, signal } = input;
  const each = nodes.map(async ({ name: node, ip }) => {
    const result = await runtime.shell({
      shell,
      node,
      host: ip ?? node,
      order: { kind: 'read-volume-use' },
      signal,
    });
    if (result.kind !== 'ended' || result.exitCode !== 0) {
      const why = 'why' in result ? result.why : 'output' in result ? plainText(result.output, 300) : '';
      throw new PveError(`cannot read the sizes of the volumes on ${node}: ${why}`, { outcome: 'refused' });
    }
    const lists = await Promise.all(
      places.flatMap((place) => (place.node === node ? api.backups(node, place.storage, { signal }) : [])),
    );
    return [node, { ...parseVolumeUse(result.output), archives: lists.flat() }] as const;
  });
  return new Map(await Promise.all(each));
}

/** While an archive is written, and from an outage until its cleanup, the sizes are not the usual ones. */
export async function readArchiveSizes(
  { inventory, state }: { readonly inventory: Inventory; readonly state: State },
  view: ClusterView,
  jobs: readonly BackupJob[],
  input: Omit<ArchiveFactsInput, 'shell' | 'places'>,
): Promise<Pick<ClusterFacts, 'archives' | 'outageArchives'>> {
  const shell = inventory.clusters[view.cluster]?.shell ?? null;
  const guests = Object.values(inventory.guests).filter(
    ({ cluster, mode, backup }) =>
      cluster === view.cluster && mode === 'protect' && backup.copy !== undefined,
  );
  if (guests.length === 0 || shell === null) return {};
  const hasOldCopies = guests.some(({ name }) => {
    const { copies = [], isOriginalGone = false } = state.containers[name]?.known ?? {};
    return copies.length + Number(!isOriginalGone) > 1;
  });
  const isUsual = !hasOldCopies && view.nodes.every(({ name }) => apiResponds(view, name));
  const hasJob = jobs.some(
    ({ enabled, storage }) => enabled && guests.some(({ backup }) => backup.copy?.from === storage),
  );
  if (!view.quorate || (!isUsual && !hasJob)) return { archives: null };
  const nodes = input.nodes.filter(({ name }) => apiResponds(view, name));
  const all = guests.flatMap((guest) => [
    ...nodeStoragesOf(guest, view),
    ...view.storages.filter(({ storage, active }) => active && storage === guest.backup.copy?.from),
  ]);
  const places = [...groupBy(all, ({ node, storage }) => `${node}/${storage}`).values()].flatMap((same) =>
    same.slice(0, 1),
  );
  const { api, signal } = input;
  const [measured, tasks] =
    (await orUnknown(
      Promise.all([
        readArchiveFacts({ ...input, nodes, shell, places }),
        Promise.all(nodes.map(({ name }) => api.runningTasks(name, 'vzdump', { signal }))),
      ]),
      signal,
    )) ?? [];
  if (measured === undefined || tasks?.flat().length !== 0) return { archives: null };
  if (!isUsual) return { archives: null, outageArchives: measured };
  const isCopying = guests.some((guest) => isBeingCopied(guest, state, measured, input.runtime.clock.now()));
  return { archives: isCopying ? null : measured };
}

/** Whether the guest's newest archive is recent, and only on its own node although no copying has failed. */
function isBeingCopied(guest: ProtectedGuest, state: State, measured: ArchiveFacts, now: number): boolean {
  const current = state.containers[guest.name]?.current ?? null;
  if (current === null || guest.backup.copy?.keep === 0 || transferProblemOf(state, guest) !== undefined)
    return false;
  const newestOn = (isOwn: boolean): number =>
    Math.max(
      ...[...measured].flatMap(([node, { archives }]) =>
        (node === current.node) === isOwn
          ? archives.flatMap(({ vmid, at }) => (vmid === current.vmid ? at : []))
          : [],
      ),
    );
  return newestOn(true) > Math.max(newestOn(false), now - COPYING_MS);
}
