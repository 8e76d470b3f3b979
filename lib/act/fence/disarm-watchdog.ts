/**
 * Closes the watchdog of a living node that an HA entry has armed, perhaps that of a guard (PROXMOX.md, “Keep a dead node’s
 * container from starting”). It stays armed for ten minutes after the entry has gone, and with two nodes it resets the one that
 * is left.
 */
import { reportsArmed } from '../../decide/nodes/watchdog.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { PveApi } from '../../pve/api.ts';
import type { ActContext } from '../operation/context.ts';
import { pollForEffect } from '../operation/read-back.ts';
import { runShellCommand } from '../operation/shell.ts';
import { quorateApi } from '../operation/steps.ts';

/** Nodes with an armed watchdog that would lose quorum when another node dies: those of two nodes without a third vote. */
export async function armedNodes(
  { apis, inventory, signal }: ActContext,
  cluster: string,
): Promise<readonly string[]> {
  const api = apis.get(cluster);
  if (api === undefined || inventory.clusters[cluster]?.lowerVotes === undefined) return [];
  const { words } = await api.haLrms({ signal });
  return words.filter(reportsArmed).map(({ node }) => node);
}

/**
 * Lets a root shell close the watchdog of a node, if all nodes are online and the HA manager has nothing to look after there.
 * Returns why it stays armed; null: it is closed.
 */
export async function disarmWatchdog(
  context: ActContext,
  { cluster, node }: { readonly cluster: string; readonly node: string },
): Promise<string | null> {
  const { inventory, runtime, signal } = context;
  const shell = inventory.clusters[cluster]?.shell ?? null;
  if (shell === null) return 'there is no root shell to close it with';
  try {
    const api = await quorateApi(context, cluster);
    const unresponsive = await firstUnresponsiveNode(context, api);
    if (unresponsive !== null) return `${unresponsive} does not answer`;
    const what = `restart of the HA service of ${node}`;
    const sentAt = runtime.clock.now();
    await runShellCommand(context, api, { shell, nodes: [node], what, order: { kind: 'disarm' } });
    const isClosed = await pollForEffect(context, {
      sentAt,
      what,
      poll: async () => ((await armedNodes(context, cluster)).includes(node) ? null : true),
    });
    return isClosed === null ? 'it has been armed again' : null;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return messageOf(error);
  }
}

async function firstUnresponsiveNode({ signal }: ActContext, api: PveApi): Promise<string | null> {
  const { nodes } = await api.resources({ signal });
  for (const { name } of nodes) if (!(await api.nodeAnswers(name, { signal }))) return name;
  return null;
}
