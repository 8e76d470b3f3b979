/** Finds the problems of a guest's network interfaces on one node: bridges, their ports and VLANs. Pure. */

import type { Net } from '../../model/cluster/guest-config.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { blockingIssue, capacityWarning, type RestoreIssue, type RestoreTarget } from './issue.ts';

export function netIssues(
  { key, bridge, tag, trunks }: Net,
  { node, bridges }: RestoreTarget,
): RestoreIssue[] {
  if (bridge === null || bridges === null) return [];
  const found = bridges.find(({ name }) => name === bridge);
  if (found === undefined)
    return [
      blockingIssue(
        `there is no bridge ${bridge} for ${key}`,
        advice`create the bridge or vnet ${bridge} on ${node}; if it exists, run ${proxwarden('doctor')}`,
      ),
    ];
  if (found.vlanAware) {
    const barred = tag !== null && found.vids !== null && !allowsVlan(found.vids, tag);
    return barred
      ? [
          blockingIssue(
            `${bridge} does not allow VLAN ${tag} of ${key}`,
            `add VLAN ${tag} to bridge-vids of ${bridge}`,
          ),
        ]
      : [];
  }
  if (trunks !== null)
    return [blockingIssue(`${bridge} is not VLAN aware, and ${key} has trunks`, `make ${bridge} VLAN aware`)];
  return tag !== null && found.hasPort === false
    ? [
        blockingIssue(
          `${bridge} is not VLAN aware and has no port, so ${key} cannot have VLAN ${tag}`,
          `make ${bridge} VLAN aware, or add a port to it`,
        ),
      ]
    : [];
}

/** Whether a list of VLANs contains a tag: `2-4094`, `2 4 100-200`, `2,4`. */
function allowsVlan(vids: string, tag: number): boolean {
  return vids.split(/[\s,;]+/).some((part) => {
    const [from, to = from] = part.split('-');
    return Number(from) <= tag && tag <= Number(to);
  });
}

/**
 * A bridge without a port has no uplink, which is a problem unless it is also internal on the source. For a failed
 * source, its last known ports are used. If those are unknown, nodes on which the bridge has a port are only preferred.
 */
export function uplinkIssues(
  { key, bridge }: Net,
  { node, bridges, peers = [] }: RestoreTarget,
  sourceNode: string | undefined,
): RestoreIssue[] {
  const hasPort = (list: RestoreTarget['bridges']): boolean | null =>
    list?.find(({ name }) => name === bridge)?.hasPort ?? null;
  if (bridge === null || hasPort(bridges) !== false) return [];
  const ports = new Map(
    peers.map((peer) => [
      peer.name,
      peer.bridges === null ? (peer.version?.uplinks?.includes(bridge) ?? null) : hasPort(peer.bridges),
    ]),
  );
  const onSource = sourceNode === undefined ? null : ports.get(sourceNode);
  const connected = [...ports].flatMap(([name, isConnected]) => (isConnected === true ? [name] : []));
  if (onSource === false || connected.length === 0) return [];
  const issue = onSource === true ? blockingIssue : capacityWarning;
  return [
    issue(
      `${bridge} of ${key} has no port, unlike on ${listed(connected)}`,
      `add a port to ${bridge} on ${node}`,
    ),
  ];
}
