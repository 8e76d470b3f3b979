/** Describes, for `status`, the offline nodes whose guests are still in their grace period. Pure. */

import { graceLeftMs } from '../../decide/health/grace.ts';
import { failOverIfFailed } from '../../decide/remedies/lost-node.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { formatDuration } from '../../util/units.ts';
import type { NodeRow } from './node-table.ts';

interface GraceInput {
  readonly inventory: Inventory;
  readonly state: State;
  readonly nodes: readonly NodeRow[];
  /** Guests with a running operation. */
  readonly busy: ReadonlySet<string>;
  /** A scheduled run will see the end of the grace period. */
  readonly isScheduled: boolean;
  readonly now: number;
}

/** A headline and the next step for each such node. No alert covers this time, because the node may recover. */
export function graceLines({ inventory, state, nodes, busy, isScheduled, now }: GraceInput): string[] {
  return nodes.flatMap(({ cluster, node, containers, ...row }) => {
    if (row.state !== 'offline' || row.maintenance !== null || row.power?.power === 'off') return [];
    const waiting = containers.flatMap(({ container }) => {
      const guest = inventory.guests[container];
      const { streak, countedAt = null } = state.containers[container] ?? {};
      if (guest?.mode !== 'protect' || streak?.kind !== 'silent' || busy.has(container)) return [];
      // The line stays until a run has seen the grace period end.
      const hasEnded = graceLeftMs(guest, streak, countedAt ?? now) === 0;
      return hasEnded ? [] : [{ container, leftMs: graceLeftMs(guest, streak, now) }];
    });
    if (waiting.length === 0) return [];
    const leftMs = Math.ceil(Math.min(...waiting.map((guest) => guest.leftMs)) / 1000) * 1000;
    const ends = leftMs === 0 ? 'at the next run' : `in ${formatDuration(leftMs)}`;
    const isAmbiguous = Object.keys(state.lastSeenOnline).some(
      (place) => place.endsWith(`/${node}`) && place !== nodeKey({ cluster, node }),
    );
    const name = isAmbiguous ? nodeKey({ cluster, node }) : node;
    const failOver = failOverIfFailed(
      { inventory, state, target: { cluster, node }, since: now },
      isAmbiguous,
    );
    return [
      `${name} is offline; the grace period of ${listed(waiting.map(({ container }) => container))} ends ${ends} (nodeGrace)`,
      `  → ${isScheduled ? 'wait' : `run ${textOf(proxwarden('check-and-failover'))} after that time`}${failOver === null ? '' : `, or ${textOf(failOver)}`}`,
    ];
  });
}
