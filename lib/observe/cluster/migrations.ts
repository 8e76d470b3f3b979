/** Finds the running task behind a guest's migration lock. Read-only. */

import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import { orUnknown } from '../../util/errors.ts';
import { NODE_DEADLINE_MS, type ViewDeps } from './view.ts';

const TARGET_LINE = /starting migration of \w+ \d+ to node '([^']+)'/;

/** Reads the migrations of the guests in `details`. One that cannot be read excuses no failure. */
export async function readMigrations(view: ClusterView, { api, signal }: ViewDeps): Promise<Reading> {
  const locked = view.details.flatMap(({ lock, vmid }) => (lock === 'migrate' ? String(vmid) : []));
  if (locked.length === 0) return {};
  const options = { signal, timeoutMs: NODE_DEADLINE_MS };
  // The task stays on the source node after the config has moved.
  const lists = await Promise.all(
    view.nodes
      .filter(({ name }) => apiResponds(view, name))
      .map(({ name }) => orUnknown(api.runningTasks(name, null, options), signal)),
  );
  const offline = view.nodes.flatMap(({ name, online }) => (online ? [] : name));
  const reads = lists
    .flatMap((tasks) => tasks ?? [])
    .filter(({ type, id }) => (type === 'vzmigrate' || type === 'qmigrate') && locked.includes(id))
    .map(async ({ upid, node, id, startedAt }) => {
      // Only the log names the target. Without it, any offline node may be the target.
      const log = offline.length === 0 ? [] : await orUnknown(api.taskLog(upid, options), signal);
      const target = TARGET_LINE.exec(log?.join('\n') ?? '')?.[1];
      const offlineNode = offline.find((name) => name === node || name === (target ?? name));
      return { vmid: Number(id), from: node, startedAt, offlineNode };
    });
  return { migrations: await Promise.all(reads) };
}
