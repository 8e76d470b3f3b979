/**
 * Checks whether the cluster survives a node failure: quorum, the QDevice, and how Proxmox VE's HA manager reacts to
 * losing quorum. Pure.
 */
import { listed } from '../../../util/text.ts';
import type { DoctorFinding, Subject } from './facts.ts';
import { finding, type ClusterContext, type DoctorContext } from './context.ts';
import { fenceName } from '../../../model/inventory/fence.ts';
import { unverifiedFences } from '../../../decide/nodes/verified-fences.ts';
import { survivorWithout } from './surviving-node.ts';
import { deviceVotes, quorateWithout } from '../../../decide/nodes/quorum-without.ts';
import { RESTART_QDEVICE, qdeviceRecipe } from './qdevice.ts';
import { isHaStartRequested } from '../../../decide/nodes/ha-guard.ts';
import { nodesWithArmedWatchdog } from '../../../decide/nodes/watchdog.ts';

export function checkVotes(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) => {
    const { name, view } = cluster;
    if (view === null || view.standalone) return [];
    const about: Subject = { cluster: name, kind: 'cluster', name };
    return [
      ...checkQDevice(cluster, about),
      ...checkTwoNodeOption(cluster, about),
      ...checkQuorumMargin(cluster, context, about),
      ...checkSelfFencing(cluster),
    ];
  });
}

function checkQDevice(
  { facts: { qdevice, deaf = [] }, name, view }: ClusterContext,
  about: Subject,
): DoctorFinding[] {
  const stoppedFindings = deaf.map((node) =>
    qdeviceStoppedFinding({ cluster: name, kind: 'node', name: node }),
  );
  // If no node contacts the QDevice, it is unknown whether it would vote.
  const isAsked = view?.nodes.some((node) => node.online && !deaf.includes(node.name)) === true;
  if (qdevice === null || qdevice === 'unread' || deviceVotes(qdevice.state) || !isAsked)
    return stoppedFindings;
  return [
    ...stoppedFindings,
    finding(
      'qdevice-lost',
      about,
      `the QDevice ${qdevice.host} does not vote (${qdevice.state}), and without it not even \`pvecm expected 1\` helps when a node dies`,
      'see that corosync-qnetd runs there, and that the nodes reach its port 5403; on a node:',
      ['pvecm status', RESTART_QDEVICE],
    ),
  ];
}

function qdeviceStoppedFinding(about: Subject): DoctorFinding {
  return {
    ...finding(
      'qdevice-unheard',
      about,
      'corosync-qdevice has ended, so the third vote does not count for it when another node dies',
      'start that service again, on this node:',
      [RESTART_QDEVICE],
    ),
    troubles: [
      `Does it end again? Then the node's own configuration lacks the QDevice: type \`cp /etc/pve/corosync.conf /etc/corosync/corosync.conf && systemctl restart corosync corosync-qdevice\``,
    ],
  };
}

function checkTwoNodeOption({ facts }: ClusterContext, about: Subject): DoctorFinding[] {
  if (facts.shells?.some((shell) => shell.twoNode === true) !== true) return [];
  return [
    finding(
      'two-node',
      about,
      'corosync is set to `two_node: 1`: when only the link between the nodes is cut both go on writing, and the changes of one are lost without a message',
      'take that line out of /etc/pve/corosync.conf and add one to config_version there; a third vote does better (.github/SETUP.md, “Two nodes”)',
    ),
  ];
}

/** Nodes without which the others have no quorum. */
function quorumCriticalNodes({ view, facts }: ClusterContext): string[] {
  const nodes = view?.nodes ?? [];
  return nodes.filter((n) => n.online && !quorateWithout(nodes, n.name, facts)).map((n) => n.name);
}

function checkQuorumMargin(cluster: ClusterContext, context: DoctorContext, about: Subject): DoctorFinding[] {
  const { name: ofCluster, view, facts, containers } = cluster;
  const { runner } = context.facts;
  const nodes = view?.nodes ?? [];
  const nodesWithGuests = new Set(
    containers.flatMap((c) => (c.isProtected && c.at !== null ? [c.at.node] : [])),
  );
  const criticalNodes = quorumCriticalNodes(cluster).filter((name) => nodesWithGuests.has(name));
  const fatalNodes = criticalNodes.filter(
    (name) => survivorWithout(context.inventory, context.facts, ofCluster, name) === null,
  );
  if (fatalNodes.length === 0)
    return criticalNodes.flatMap((name) => checkUntestedFences(cluster, context, name));
  const text = `when ${fatalNodes.join(' or ')} dies the rest has no quorum, and without quorum nothing can be restored`;
  const down = nodes.filter((n) => !n.online).map((n) => n.name);
  if (down.length > 0) return [finding('quorum-fragile', about, text, `bring ${listed(down)} back`)];
  // The QDevice exists, and a separate finding reports that it does not vote.
  if (facts.qdevice !== null && facts.qdevice !== 'unread') return [finding('quorum-fragile', about, text)];
  if (nodes.length % 2 === 1)
    return [finding('quorum-fragile', about, text, 'give each node one vote', ['pvecm status'])];
  const unread = facts.qdevice === 'unread' ? ' (whether there is a QDevice could not be read)' : '';
  const { fix, commands, troubles } = qdeviceRecipe({
    nodes: nodes.map(({ name, ip }) => ({ name, ip: ip ?? null })),
    runner,
  });
  return [
    { ...finding('quorum-fragile', about, `${text}${unread}`, fix, commands), level: 'fail', troubles },
  ];
}

/** Reports unverified fences where votes are lowered after fencing: the “off” must come from the right plug. */
function checkUntestedFences(
  { name: cluster, config }: ClusterContext,
  { facts }: DoctorContext,
  node: string,
): DoctorFinding[] {
  const fences = unverifiedFences(facts.state, `${cluster}/${node}`, config.nodes[node]?.fence ?? []);
  if (fences.length === 0) return [];
  return [
    finding(
      'fence-untried',
      { cluster, kind: 'node', name: node },
      `${listed(fences.map(fenceName))} has never been seen to take it down: when it dies, what runs there waits for your word`,
      'some evening, let it do so: its guests are shut down before, and started again',
      [`proxwarden rehearse ${node}`],
    ),
  ];
}

/**
 * Reports a watchdog that was armed by an HA entry that has since been removed, or that keeps a guest stopped as an
 * autostart block does (PROXMOX.md, “Keep a dead node’s container from starting”).
 */
function checkArmedWatchdog({ name: cluster, view }: ClusterContext, node: string): DoctorFinding[] {
  if (view === null || !nodesWithArmedWatchdog(view).includes(node)) return [];
  return [
    finding(
      'watchdog-armed',
      { cluster, kind: 'node', name: node },
      'its HA watchdog is armed, and stays so for ten minutes after the last HA entry there has gone: when it loses quorum because another node dies, it resets itself after 70 s, with all that runs there',
      'wait, or close it now, while all nodes are up:',
      ['systemctl restart pve-ha-lrm'],
    ),
  ];
}

/** Nodes that run guests under HA, and so reset themselves without quorum (PROXMOX.md, “Quorum”). */
function checkSelfFencing(cluster: ClusterContext): DoctorFinding[] {
  const { name, view } = cluster;
  if (view === null || quorumCriticalNodes(cluster).length === 0) return [];
  return view.nodes.flatMap((node) => {
    const services = view.ha.filter(
      (entry) =>
        isHaStartRequested(entry) &&
        view.guests.some((g) => g.node === node.name && entry.sid.endsWith(`:${g.vmid}`)),
    );
    if (services.length === 0) return checkArmedWatchdog(cluster, node.name);
    const sids = services.map(({ sid }) => sid);
    return [
      finding(
        'ha-resets-node',
        { cluster: name, kind: 'node', name: node.name },
        `Proxmox VE's own HA manager runs ${listed(sids)} on it: when it loses quorum because another node dies, it resets itself after 65 s, with all that runs there`,
        'set up a third vote, or take them out of HA:',
        sids.map((sid) => `ha-manager remove ${sid}`),
      ),
    ];
  });
}
