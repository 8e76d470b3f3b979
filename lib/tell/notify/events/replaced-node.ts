/** The alert for a node that the inventory no longer describes. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { rejectedNodes, successionIn } from '../../../decide/nodes/replaced.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { toRun } from '../../../model/steps/steps.ts';
import { advice } from '../../../util/advice.ts';
import { listed } from '../../../util/text.ts';
import { DAY_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';

export function replacedNodeAlerts(
  { observation }: Pick<RunResult, 'observation'>,
  inventory: Inventory,
): Alert[] {
  return Object.values(observation.clusters).flatMap((view): Alert[] => {
    const common = { key: `replaced ${view.cluster}`, container: null, reminderMs: DAY_MS } as const;
    const next = advice`${toRun(proxwarden('init'))}, which shows what it would change and asks first`;
    const succession = successionIn(inventory, view);
    if (succession !== null) {
      const { old, node } = succession;
      const text = `${node} has joined in place of ${old}, but the inventory still names ${old}`;
      return [{ ...common, about: { name: node }, text, next }];
    }
    const isPinned = inventory.clusters[view.cluster]?.tls.kind === 'fingerprint';
    const rejected = isPinned && view.quorate ? rejectedNodes(view) : [];
    if (rejected.length === 0) return [];
    const text = 'the inventory does not trust it. That is expected after a new installation or a renewal';
    return [{ ...common, about: { kind: 'certificate', name: listed(rejected) }, text, next }];
  });
}
