/**
 * Finds running backups on nodes from which a guest may be moved: the guest's own backup would have to wait for them.
 */

import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ViewDeps } from '../cluster/view.ts';

/** A node that cannot be read adds nothing. That is safe, since a move reads its tasks again before it stops a guest. */
export async function readRunningBackups(
  view: ClusterView,
  nodes: ReadonlySet<string>,
  { api, signal }: ViewDeps,
): Promise<Reading> {
  const lists = await Promise.all(
    [...nodes]
      .filter((node) => apiResponds(view, node))
      .map(async (node) => {
        try {
          const running = await api.runningTasks(node, 'vzdump', { signal });
          return running.map(({ id }) => ({ node, guest: id }));
        } catch (error) {
          rethrowUnlessRequestFailed(error, signal);
          return [];
        }
      }),
  );
  return { dumps: lists.flat() };
}
