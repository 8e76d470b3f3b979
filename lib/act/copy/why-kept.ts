/** Finds out what an older copy may hold that exists nowhere else. */
import { ctOrVm } from '../../model/guest-kind.ts';
import { whyNotSpare } from '../../decide/leftovers/spare.ts';
import type { LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../errors.ts';
import type { Incarnation } from '../../model/decision.ts';
import { detailOf } from '../../model/lookup.ts';
import type { ActContext } from '../operation/context.ts';

/** Why a superseded copy may hold something of its own, by its node's answer now; null: it holds nothing. */
export async function whyCopyStays(
  { apis, signal }: ActContext,
  { container, incarnations, observation }: Pick<LeftoverInput, 'container' | 'incarnations' | 'observation'>,
  old: Incarnation,
): Promise<string | null> {
  const { cluster, node, vmid } = old;
  const api = apis.get(cluster);
  const detail = detailOf(observation.clusters[cluster], old);
  if (api === undefined || detail === undefined) return `${ctOrVm(old)} can't be read`;
  try {
    const [tasks, snapshots] = await Promise.all([
      api.tasks(node, { vmid, since: 0 }, { signal }),
      api.inspect.snapshots(node, old, { signal }),
    ]);
    const about = { container: container.name, old, incarnations, observation, detail };
    return whyNotSpare({ ...about, tasks, snapshots: snapshots.map(({ name }) => name) });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return messageOf(error);
  }
}
