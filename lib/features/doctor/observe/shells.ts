/** Tests whether ProxWarden can open a root shell on the nodes. Only the shell's greeting is exchanged. */

import { HOLD_INSTALLED, HOLD_OUTDATED } from '../../../model/cluster/hold-files.ts';
import { QDEVICE_STOPPED_MARKER } from '../../../model/cluster/two-node.ts';
import type { Cluster } from '../../../model/inventory/inventory.ts';
import type { Runtime } from '../../../model/runtime.ts';
import type { ClusterFacts } from '../decide/facts.ts';

interface ShellCheckInput {
  readonly cluster: Cluster;
  /** Nodes that are online, and the addresses at which ssh reaches them. */
  readonly nodes: readonly { readonly name: string; readonly host: string }[];
  readonly runtime: Pick<Runtime, 'shell'>;
  readonly signal?: AbortSignal | undefined;
}

/** Null: the inventory configures no shell. */
export async function checkRootShells({
  cluster,
  nodes,
  runtime,
  signal,
}: ShellCheckInput): Promise<ClusterFacts['shells']> {
  const { shell } = cluster;
  if (shell === null) return null;
  return Promise.all(
    nodes.map(async ({ name: node, host }) => {
      const result = await runtime.shell({ shell, node, host, order: { kind: 'greet' }, signal });
      switch (result.kind) {
        case 'begun':
          return { node, why: null, hint: null };
        case 'ended':
          return {
            node,
            why: result.exitCode === 0 ? null : result.output,
            hint: null,
            twoNode: result.exitCode === 0 && result.output.includes('two_node: 1'),
            isDeaf: result.exitCode === 0 && result.output.includes(QDEVICE_STOPPED_MARKER),
            ...(result.exitCode === 0
              ? {
                  hasHold: result.output.includes(HOLD_INSTALLED),
                  isHoldOutdated: result.output.includes(HOLD_OUTDATED),
                }
              : {}),
          };
        case 'not-sent':
        case 'unknown':
          return { node, why: result.why, hint: result.hint ?? null };
      }
    }),
  );
}
