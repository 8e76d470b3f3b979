/** Names the running guests that get no backups, because their nodes have no quorum. Pure. */

import type { Copy } from '../../model/decision.ts';
import type { Situation } from '../../model/situation.ts';
import { listed } from '../../util/text.ts';
import { HOUR_MS } from '../../util/units.ts';

/** A shorter loss of quorum hardly costs a backup. The first reminder follows this time. */
const LASTING_MS = HOUR_MS;
const LIST_MAX = 30;

type Seen = Pick<Situation, 'state' | 'observation'>;

/** Whether the alert about the missing quorum has been open for long enough that the backups matter. */
export function isQuorumLossLasting({ state, observation }: Seen): boolean {
  const alert = state.needs['sight'];
  return alert !== undefined && alert.dormant !== true && observation.at - alert.since >= LASTING_MS;
}

/** The clause for that alert; none while the loss is recent, or no such guest runs. */
export function missedBackupsText(seen: Seen): string[] {
  const { state, observation } = seen;
  const lacksQuorum = ({ cluster, node }: Copy): boolean =>
    observation.clusters[cluster]?.endpoints.some(
      (each) => each.ok && each.node === node && !each.quorate,
    ) === true;
  const names = Object.entries(state.containers).flatMap(([name, { current, verdict }]) =>
    name in observation.probes && verdict?.kind === 'healthy' && current !== null && lacksQuorum(current)
      ? name
      : [],
  );
  return names.length === 0 || !isQuorumLossLasting(seen)
    ? []
    : [`without quorum, ${listed(names, LIST_MAX)} ${names.length === 1 ? 'gets' : 'get'} no backups`];
}
