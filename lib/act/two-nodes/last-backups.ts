/** Lists the backups through the remaining node of two, so that the alert can state the data loss without quorum. */

import { backupCreatedAt } from '../../decide/backups/creation-time.ts';
import { changedLastBackups } from '../../decide/backups/last-backups.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import { orUnknown } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';

/** The storage may have failed with the node, and the alert must not wait for it. */
const LISTING_MS = 5_000;

/** Does nothing once the alert is sent, since a failed node gets no new backups. */
export async function recordLastBackups(context: ActContext, { clusters }: Observation): Promise<void> {
  const { inventory, apis, runtime, state, signal } = context;
  for (const view of Object.values(clusters)) {
    const [{ cluster, awaitsVotes }, api] = [view, apis.get(view.cluster)];
    if (api === undefined || awaitsVotes === undefined || state.read().needs['sight']?.toldAt != null)
      continue;
    const { node, other } = awaitsVotes;
    const storages = Object.values(inventory.guests)
      .filter(({ name }) => state.read().containers[name]?.current?.node === other)
      .flatMap((guest) => backupStoragesIn(guest, cluster));
    const lists = await Promise.all(
      [...new Set(storages)].map((storage) =>
        orUnknown(api.backups(node, storage, { signal, timeoutMs: LISTING_MS }), signal),
      ),
    );
    const backups = lists
      .flatMap((list) => list ?? [])
      .map((each) => ({ ...each, at: backupCreatedAt(each, view, node) }));
    const changed = changedLastBackups(state.read(), backups, runtime.clock.now());
    if (Object.keys(changed).length > 0)
      await state.update((s) => void (s.lastBackups = { ...s.lastBackups, ...changed }));
  }
}
