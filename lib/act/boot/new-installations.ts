/**
 * Notices a node that was reinstalled, and so has no boot hold. A token cannot read the hold's files, but it can read
 * the task in which the node has joined its cluster.
 */

import { isDeepStrictEqual } from 'node:util';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { INTERNAL } from '../../model/internal.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { isSharedByNodes } from '../../state/on-nodes/local-record.ts';
import { advice } from '../../util/advice.ts';
import { orUnknown } from '../../util/errors.ts';
import { getOwn } from '../../util/lists.ts';
import type { ActContext } from '../operation/context.ts';

/** Reads the tasks of each node that is new, or has returned. If the nodes run ProxWarden, they miss its polls instead. */
export async function findNewInstallations(context: ActContext, { clusters }: Observation): Promise<void> {
  if (isSharedByNodes(context.state)) return;
  for (const view of Object.values(clusters))
    if (view.quorate && !view.standalone) await findIn(context, view);
}

async function findIn(context: ActContext, view: ClusterView): Promise<void> {
  const { apis, state, runtime, signal } = context;
  const { cluster } = view;
  const { joinsReadAt, returned = {} } = state.read();
  const before = getOwn(joinsReadAt ?? {}, cluster);
  const now = runtime.clock.now();
  const after: Record<string, number> = {};
  for (const { name: node } of view.nodes) {
    // The nodes that the cluster had at first were the subject of `init`.
    const readAt = before === undefined ? now : getOwn(before, node);
    const since = readAt ?? Math.min(now, ...Object.values(before ?? {}));
    const isDue = readAt === undefined || (returned[nodeKey({ cluster, node })]?.at ?? 0) > readAt;
    const api = isDue && apiResponds(view, node) ? apis.get(cluster) : undefined;
    const joins =
      api && (await orUnknown(api.tasks(node, { type: 'clusterjoin', since }, { signal }), signal));
    if (joins !== undefined && joins.length > 0) report(context, cluster, node);
    const at = joins === undefined ? readAt : now;
    if (at !== undefined) after[node] = at;
  }
  if (!isDeepStrictEqual(after, before))
    await state.update((s) => void (s.joinsReadAt = { ...s.joinsReadAt, [cluster]: after }));
}

function report({ inventory, reporter }: ActContext, cluster: string, node: string): void {
  const isOnly = Object.keys(inventory.clusters).length === 1;
  const paste = inventory.clusters[cluster]?.shell == null ? `, and paste its output on ${node}` : '';
  const next = advice`${toRun(proxwarden('init', [], { 'boot-hold': true, cluster: isOnly ? undefined : cluster }))}${paste}`;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: null,
    urgent: true,
    title: `${node} needs the boot hold`,
    text: `${node} has joined with a new installation. Without the boot hold, it can start guests that were failed over while it was off (split-brain)`,
    next,
    [INTERNAL]: { isHarmless: true },
  });
}
