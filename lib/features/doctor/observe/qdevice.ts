/**
 * Reads the QDevice status from each node. A node whose corosync-qdevice has exited reports no QDevice, and does not
 * get its vote.
 */

import type { EndpointView } from '../../../model/cluster/observation.ts';
import type { PveReads } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import type { ClusterFacts } from '../decide/facts.ts';

type QdeviceStatus = ClusterFacts['qdevice'];

/** The QDevice status of each responding node. */
export async function readQdeviceByNode(
  { inspect }: Pick<PveReads, 'inspect'>,
  endpoints: readonly EndpointView[],
  options: CallOptions,
): Promise<ReadonlyMap<string, QdeviceStatus>> {
  const reachable = endpoints.flatMap(({ ok, node, endpoint }) =>
    ok && node !== null ? [{ node, endpoint }] : [],
  );
  const seen = reachable.map(async ({ node, endpoint }): Promise<[string, QdeviceStatus]> => {
    try {
      return [node, await inspect.qdevice({ ...options, endpoint })];
    } catch (error) {
      rethrowUnlessRequestFailed(error, options.signal);
      return [node, 'unread'];
    }
  });
  return new Map(await Promise.all(seen));
}

/** Combines the nodes' responses. A root shell detects a QDevice even if no node can reach it. */
export function summarizeQdevice(
  seen: ReadonlyMap<string, QdeviceStatus>,
  shells: ClusterFacts['shells'],
): Pick<ClusterFacts, 'qdevice' | 'deaf'> {
  const devices = [...seen.values()];
  const reported = devices.find((device) => device !== null && device !== 'unread');
  const daemonStopped = shells?.filter((shell) => shell.isDeaf === true).map(({ node }) => node) ?? [];
  const notReporting =
    reported === undefined ? [] : [...seen].flatMap(([node, device]) => (device === null ? [node] : []));
  const deaf = [...new Set([...notReporting, ...daemonStopped])].toSorted();
  if (reported !== undefined) return { qdevice: reported, deaf };
  if (deaf.length > 0) return { qdevice: { state: 'no node is connected to it', host: '' }, deaf };
  return { qdevice: devices.includes('unread') ? 'unread' : null, deaf };
}
