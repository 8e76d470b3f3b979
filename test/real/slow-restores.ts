/** Makes the restore of a tiny container last long enough to interrupt or to time it. */

import type { Guest } from './guest.ts';
import type { Context } from './sequence.ts';

/** Adds incompressible data to a container on the first node. */
export async function addBallast({ cluster, nodes }: Context, { vmid }: Guest): Promise<void> {
  const fill = `lxc-attach -n ${vmid} -- dd if=/dev/urandom of=/ballast bs=1M count=2`;
  await cluster.root(nodes[0], fill, () => undefined);
}

/**
 * Makes restores take about half a minute, until the returned function is called. The limit is set on `node`, and
 * applies to its cluster.
 */
export async function slowDownRestores(
  { cluster, site, nodes, defer }: Context,
  node = nodes[1],
): Promise<() => Promise<unknown>> {
  const limit = (option: string): Promise<string> =>
    cluster.root(node, `pvesm set ${site.storage.local} ${option}`, () => undefined);
  const lift = (): Promise<unknown> => limit('--delete bwlimit');
  await limit('--bwlimit restore=100');
  defer(() => cluster.untilOnline(node).then(lift));
  return lift;
}

export async function untilRestoring({ cluster, sleep, isReal }: Context, node: string): Promise<void> {
  await cluster.untilTask(node, 'vzrestore');
  await sleep(isReal ? 5 : 0.5);
}
