/** Withdraws a predicted failover that needs a root shell which has just failed. `decide` assumes that it works. Pure. */

import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { pollsOn } from '../dependencies/locate.ts';
import type { DoctorFacts } from '../facts.ts';
import type { Consequence } from './consequence.ts';

export function withShellResult(
  consequence: Consequence,
  { guests }: Inventory,
  facts: DoctorFacts,
): Consequence {
  const { action, container } = consequence;
  // A node that runs ProxWarden uses its own shell.
  if (action === null || pollsOn(facts, action.target.node)) return consequence;
  const { target, from, sourceAlive, lowerVotes } = action;
  const shells = facts.clusters[target.cluster]?.shells ?? [];
  const failed = shells.find(({ node, why }) => node === target.node && why !== null);
  const { restoreVia, identity } = guests[container]?.failover ?? {};
  // Any online node can move a config aside.
  const hasOther = shells.some(({ node, why }) => why === null && (sourceAlive || node !== from.node));
  const isNeeded =
    lowerVotes !== undefined || restoreVia === 'shell' || (identity === 'same-vmid' && !hasOther);
  if (failed === undefined || !isNeeded) return consequence;
  return {
    ...consequence,
    outcome: 'blocked',
    action: null,
    commands: [],
    needsConfirmation: false,
    cause: {
      kind: 'dependency',
      text: `the failover needs a root shell on ${target.node}, which is not available`,
      fix: failed.hint ?? 'check `shell` in the inventory',
    },
  };
}
