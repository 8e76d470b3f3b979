/** Records when each replication job last ran. Only its source node knows that, and a failed node cannot be queried. */

import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { mayReplicate, type Replica } from '../../model/cluster/replication.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { MINUTE_MS } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';

/** The time between two reads of a node with replicas, and of one without. */
const INTERVAL_MS = { withReplicas: 10 * MINUTE_MS, without: 60 * MINUTE_MS } as const;

/** Reads the nodes that are due. Only nodes with a ZFS storage and a protected guest are queried. */
export async function rememberReplicas(context: ActContext, observation: Observation): Promise<void> {
  const { inventory, state, runtime } = context;
  const { containers, replicas = {} } = state.read();
  const now = runtime.clock.now();
  const sources = Object.values(inventory.guests).flatMap(({ name, mode }) => {
    const current = containers[name]?.current ?? null;
    return mode === 'protect' && current !== null ? [nodeKey(current)] : [];
  });
  const due = [...new Set(sources)].filter((key) => {
    const { cluster, node } = parseNodeKey(key);
    const view = observation.clusters[cluster];
    if (view?.quorate !== true || !mayReplicate(view, node) || !apiResponds(view, node)) return false;
    const last = replicas[key];
    const intervalMs = last?.found.length === 0 ? INTERVAL_MS.without : INTERVAL_MS.withReplicas;
    return last === undefined || Math.abs(now - last.readAt) >= intervalMs;
  });
  if (due.length === 0) return;
  const read = await Promise.all(
    due.map(async (key) => {
      const found = (await readReplicas(context, key)) ?? replicas[key]?.found ?? [];
      return [key, { readAt: now, found }] as const;
    }),
  );
  await state.update((s) => {
    s.replicas = { ...s.replicas, ...Object.fromEntries(read) };
  });
}

/** Null: the node's jobs can't be read now, so the earlier result stays. */
async function readReplicas({ apis, signal, reporter }: ActContext, key: string): Promise<Replica[] | null> {
  const { cluster, node } = parseNodeKey(key);
  try {
    return (await apis.get(cluster)?.inspect.replicas(node, { signal })) ?? null;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    reporter.report({ kind: 'note', level: 'debug', container: null, text: messageOf(error) });
    return null;
  }
}
