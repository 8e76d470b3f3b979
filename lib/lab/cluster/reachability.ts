/** How one node sees another: whether it can connect, and which status report it shows. */

import { ApiError } from '../api/http.ts';
import { majorOf } from '../release.ts';
import type { World } from '../world.ts';

/** Measured on a real cluster (docs/dev/proxmox.md, “Node failure”), in milliseconds. */
const TIMES = {
  /** How long the last report of an unresponsive node is shown. */
  forget: 297_000,
  forget9: 301_000,
  /**
   * A connection to a node that has just failed takes the full timeout. Later, the neighbor cache marks the node as
   * unreachable.
   */
  freshDeath: 5_000,
  connectTimeout: 30_000,
  noRoute: 3_000,
  /** Linux repeats an unanswered SYN for this long (unmeasured). */
  synRetries: 127_000,
} as const;

/** Which report of a node `viewer` shows: a fresh one, the frozen last one, or none. */
export function reportOf(world: World, viewer: string, name: string): 'fresh' | 'frozen' | 'none' {
  const { core, nodes } = world;
  const node = nodes.get(name);
  if ((world.storages.hung.stalledMs(name) ?? 0) >= TIMES.forget9) return 'none';
  if (viewer === name) return 'fresh';
  if (node.silentSince === null && node.reporting && nodes.get(viewer).network === 'up') return 'fresh';
  const since = node.silentSince ?? node.bootedAt;
  return core.since(since) < (majorOf(world) >= 9 ? TIMES.forget9 : TIMES.forget) ? 'frozen' : 'none';
}

/** Waits as long as a connection from `from` would take. Throws Proxmox's 595 or 596 if `to` can't be reached. */
export async function reach({ core, nodes, storages }: World, from: string, to: string): Promise<void> {
  const node = nodes.get(to);
  if (from === to) return;
  if (node.power === 'on' && node.network === 'up' && nodes.get(from).network === 'up') {
    if (!node.api) throw new ApiError(595, 'Connection refused', { body: 'empty' });
    if (!node.hung && storages.hung.freeWorkers(to) > 0) return;
    await core.sleep(TIMES.connectTimeout);
    throw new ApiError(596, 'Connection timed out', { body: 'empty' });
  }
  const fresh = core.since(node.silentSince ?? 0) < TIMES.freshDeath;
  await core.sleep(fresh ? TIMES.connectTimeout : TIMES.noRoute);
  throw new ApiError(595, fresh ? 'Connection timed out' : 'No route to host', { body: 'empty' });
}

/** The status line that a node's HTTP client reports for a HEAD request to the API of a node in any lab. */
export async function headRequestStatus(
  { core, nodes, lan }: World,
  from: string,
  url: URL,
): Promise<string> {
  const node = lan.get(url.hostname);
  const failed = (why: string): string =>
    `500 Can't connect to ${url.hostname}:${url.port || '443'} (${why})`;
  if (node?.dropsPackets === true || nodes.get(from).dropsPackets) {
    await core.sleep(TIMES.synRetries);
    return failed('Connection timed out');
  }
  const isLinked = node?.linked === true && nodes.get(from).linked;
  if (node?.power !== 'on' || node.network !== 'up' || !isLinked) {
    await core.sleep(TIMES.noRoute);
    return failed('No route to host');
  }
  if (!node.api) return failed('Connection refused');
  if (!node.hung) return "501 method 'HEAD' not available";
  await core.sleep(TIMES.connectTimeout);
  return '500 read timeout';
}
