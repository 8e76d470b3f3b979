/** Determines whether an older copy may contain data that exists nowhere else. */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { whyNotRedundant } from '../../decide/leftovers/redundant-copies.ts';
import type { LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { Copy } from '../../model/decision.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import type { ActContext } from '../operation/context.ts';

/** Why a superseded copy may contain unique data, from a fresh read of its node; null if it contains none. */
export async function whyMayHoldUniqueData(
  { apis, signal }: ActContext,
  { guest, copies, observation }: Pick<LeftoverInput, 'guest' | 'copies' | 'observation'>,
  old: Copy,
): Promise<string | null> {
  const { cluster, node, vmid } = old;
  const api = apis.get(cluster);
  const detail = detailOf(observation.clusters[cluster], old);
  if (api === undefined || detail === undefined) return `${guestLabel(old)} cannot be read`;
  try {
    const [tasks, snapshots] = await Promise.all([
      api.tasks(node, { vmid, since: 0 }, { signal }),
      api.inspect.snapshots(node, old, { signal }),
    ]);
    const about = { container: guest.name, old, copies, observation, detail };
    return whyNotRedundant({ ...about, tasks, snapshots: snapshots.map(({ name }) => name) });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return messageOf(error);
  }
}
