/** The alert for a partition in which no side loses quorum, as with `two_node: 1`. No guest fails by it. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { Alert } from '../facts/notices.ts';
import { QUORUM_ALERT_DELAY_MS } from './visibility-alerts.ts';

type Poll = Pick<RunResult, 'state' | 'observation' | 'findings'>;

export function splitAlerts(poll: Poll): Alert[] {
  return Object.values(poll.observation.clusters).flatMap((view) => {
    if (!isSplit(poll, view)) return [];
    return {
      key: `split ${view.cluster}`,
      container: null,
      text: 'its nodes are running, but corosync does not connect them. With two_node or lowered votes, both sides accept changes, and those of one side are lost when they rejoin',
      next: 'repair the network between the nodes, and change nothing in Proxmox VE until then',
      delayMs: QUORUM_ALERT_DELAY_MS,
    };
  });
}

function isSplit({ state, observation, findings }: Poll, view: ClusterView): boolean {
  if (!view.quorate || view.standalone) return false;
  return view.nodes.some(({ name, online }) => {
    if (online) return false;
    const own = view.endpoints.find(({ ok, node }) => ok && node === name);
    if (own !== undefined) return own.quorate;
    // The partition may hide the API of the other node of two, but not its guests.
    return (
      view.nodes.length === 2 &&
      view.hasQdevice === false &&
      Object.entries(state.containers).some(
        ([guest, { current, verdict }]) =>
          current?.cluster === view.cluster &&
          current.node === name &&
          verdict?.kind === 'healthy' &&
          // A guest that the operator has restored may pass the checks in its place.
          !findings.some(({ container, blocksFailover }) => container === guest && blocksFailover === true) &&
          observation.probes[guest]?.some(({ ok, reused }) => ok && reused !== true) === true,
      )
    );
  });
}
