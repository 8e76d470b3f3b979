/** Compares a guest's config with the volumes that its node lists. Proxmox VE hides those from the token of `init`. */

import type { ClusterView, GuestDetail } from '../../model/cluster/observation.ts';
import { ownerOfVolume, storageOf } from '../../model/cluster/volid.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { hostIn } from '../../util/url.ts';
import { shellOutput, type ShellReadDeps } from '../nodes/shell-reads.ts';

/** The guest's own volumes that are not listed; null: that is unknown, because there is no root shell or a read has failed. */
export async function readMissingDisks(
  { inventory, runtime, signal }: Omit<ShellReadDeps, 'cluster'> & { readonly inventory: Inventory },
  view: ClusterView | undefined,
  guest: Pick<GuestDetail, 'node' | 'vmid' | 'config'> | undefined,
): Promise<string[] | null> {
  const cluster = inventory.clusters[view?.cluster ?? ''];
  if (cluster === undefined || view?.via == null || guest === undefined) return null;
  const { node, vmid, config } = guest;
  const own = config.mounts.flatMap(({ kind, source }) =>
    kind === 'volume' && ownerOfVolume(source) === vmid ? [source] : [],
  );
  const output = await shellOutput(
    { cluster, runtime, signal },
    { node, host: view.nodes.find(({ name }) => name === node)?.ip ?? hostIn(view.via) },
    { kind: 'list-volumes', vmid, storages: [...new Set(own.map(storageOf))] },
  );
  if (output === null) return null;
  const present = new Set(output.match(/^\S+/gm)?.map(withoutBase));
  return own.filter((volid) => !present.has(withoutBase(volid)));
}

/** The volid of a linked clone may or may not name its template. */
function withoutBase(volid: string): string {
  return volid.replace(/:.*\//, ':');
}
