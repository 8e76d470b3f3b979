/** Predicts, like `doctor`, whether a rehearsal can end well, before any guest is shut down for it. */

import type { NodeRef } from '../../../act/fence/confirm.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import type { Invocation } from '../../../cli/command.ts';
import { quorateWithout } from '../../../decide/nodes/quorum-without.ts';
import { fenceFingerprint } from '../../../decide/nodes/verified-fences.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { BlockedError } from '../../../util/errors.ts';
import { runDiagnosis } from '../../doctor/cli/diagnose.ts';
import { predictConsequences } from '../../doctor/decide/predictions/consequences.ts';
import { survivorWithout } from '../../doctor/decide/predictions/surviving-node.ts';

/** Throws BlockedError if the other nodes would have no quorum without this one. Checked before the prompt. */
export async function assertQuorumWithoutNode(
  { inventory, state }: ActContext,
  { cluster, node }: NodeRef,
  invocation: Invocation,
): Promise<void> {
  // The nodes of a pair share no quorum.
  if (inventory.clusters[cluster]?.pair !== undefined) return;
  const only = new Set<string>();
  const { facts } = await runDiagnosis({ inventory, stateDir: state.dir, cluster, only }, invocation);
  const nodes = facts.observation.clusters[cluster]?.nodes ?? [];
  if (quorateWithout(nodes, node, facts.clusters[cluster])) return;
  const survivor = survivorWithout(inventory, facts, cluster, node);
  const shell = facts.clusters[cluster]?.shells?.find((candidate) => candidate.node === survivor?.node);
  if (survivor !== null && shell?.why != null)
    throw new BlockedError(
      `refusing to power off ${node}: ${survivor.node} would lose quorum, and the root shell for lowering its expected votes is unavailable (${shell.why})`,
      { hint: shell.hint ?? 'run `proxwarden doctor` to see what is missing' },
    );
  if (survivor !== null && survivor.isHost !== true) return;
  throw new BlockedError(
    `refusing to power off ${node}: the remaining nodes would lose quorum, so no guest could fail over`,
    { hint: 'in a two-node cluster, add a QDevice or set `lowerVotes: after-fence`; see docs/two-nodes.md' },
  );
}

/** Describes the obstacle, or returns null. The node's fences count as tested, because they are about to be. */
export async function predictRehearsalObstacle(
  { inventory, state, runtime }: ActContext,
  { name, cluster }: ProtectedGuest,
  invocation: Invocation,
): Promise<string | null> {
  const only = new Set([name]);
  const { facts } = await runDiagnosis(
    { inventory, stateDir: state.dir, cluster, only },
    { ...invocation, runtime },
  );
  const nodes = Object.entries(inventory.clusters[cluster]?.nodes ?? {});
  const tried = Object.fromEntries(
    nodes.map(([node, { fence }]) => [
      nodeKey({ cluster, node }),
      Object.fromEntries(fence.map((config) => [fenceFingerprint(config), facts.at])),
    ]),
  );
  const assumedFacts = { ...facts, state: { ...facts.state, takesDown: tried, suspectFences: {} } };
  const found = predictConsequences(inventory, assumedFacts, only).find(({ event }) => event === 'node-dies');
  if (found?.outcome === 'automatic') return null;
  const { stuck = null, decision } = found ?? {};
  return stuck === null ? (decision?.why ?? 'the guest was not found') : stuck.evidence;
}
