/** Reports abandoned copies that their node no longer has when it returns. */

import { isListed } from '../../decide/copies/find-copies.ts';
import { bootTimeOf } from '../../decide/nodes/booting.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { attemptsOf } from '../../model/copies/abandoned-copy.ts';
import type { State } from '../../model/state/state.ts';
import { reportPossibleDisks } from '../copy/restore/leftover-disks.ts';
import type { ActContext } from '../operation/context.ts';

/** A power cut can take the config of a new copy with it, but not its volumes. `before`: the state before this poll. */
export function reportLostConfigs(
  context: ActContext,
  name: string,
  before: State,
  observation: Observation,
): void {
  const guest = context.inventory.guests[name];
  for (const copy of attemptsOf(before.containers[name])) {
    const view = observation.clusters[copy.cluster];
    if (guest === undefined || view?.quorate !== true || !apiResponds(view, copy.node)) continue;
    const isFirstPoll =
      (before.lastSeenOnline[nodeKey(copy)] ?? 0) < (bootTimeOf(observation, copy) ?? Infinity);
    if (isFirstPoll && !isListed(copy, observation)) reportPossibleDisks({ ...context, guest }, copy, []);
  }
}
