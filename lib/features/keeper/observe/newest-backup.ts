/** Finds out whether a guest needs a nightly backup, without reading any archive's config. Read-only. */

import { protectingJobs } from '../../../decide/backups/nightly.ts';
import { isHostDown } from '../../../decide/backups/storages.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { Copy } from '../../../model/decision.ts';
import { backupStoragesIn } from '../../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { withStorageHosts } from '../../../observe/backups/storage-hosts.ts';
import type { ObserveInput } from '../../../observe/input.ts';
import { orUnknown } from '../../../util/errors.ts';
import { withJobStorage } from '../decide/due.ts';

/**
 * When the copy's newest backup was started. Infinity: a job backs it up. What cannot be read counts as absent, since a
 * needless backup does less harm than a missing one.
 */
export async function readNewestBackupTime(
  input: ObserveInput,
  polled: Observation,
  { guest, current }: { readonly guest: ProtectedGuest; readonly current: Copy },
): Promise<number> {
  const { apis, runtime, signal } = input;
  const { cluster, vmid } = current;
  const { clusters } = await withStorageHosts(input, polled, [{ guest, current }]);
  const [api, view] = [apis.get(cluster), clusters[cluster]];
  if (api === undefined || view === undefined) return -Infinity;
  // Unread jobs or archives cause one backup too many, which is better than none.
  const jobs = (await orUnknown(api.inspect.backupJobs({ signal }), signal)) ?? [];
  const working = jobs.filter(({ storage }) =>
    view.storages.some(
      (each) => each.storage === storage && each.node === current.node && !isHostDown(each, clusters),
    ),
  );
  if (protectingJobs(guest, current, working, view).length > 0) return Infinity;
  const lists = await Promise.all(
    backupStoragesIn(withJobStorage(guest), cluster).map(async (id) => {
      const active = view.storages.filter(
        (each) =>
          each.storage === id && each.active && apiResponds(view, each.node) && !isHostDown(each, clusters),
      );
      const at = active.find(({ node }) => node === current.node) ?? active[0];
      return at === undefined
        ? []
        : ((await orUnknown(api.backups(at.node, id, { vmid, signal }), signal)) ?? []);
    }),
  );
  // A backup from the future would count for every night until then.
  const times = lists.flat().flatMap(({ at, unfinished }) => (unfinished === null ? at : []));
  return Math.max(...times.filter((at) => at <= runtime.clock.now()));
}
