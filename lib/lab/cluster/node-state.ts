import type { HoldAnswer } from '../../model/cluster/local-node.ts';
import { DAY_MS } from '../../util/units.ts';
import type { Core } from '../core.ts';
import type { WorldSpec } from '../spec.ts';

export interface NodeState {
  readonly name: string;
  ip: string;
  readonly nodeid: number;
  readonly memoryBytes: number;
  power: 'on' | 'off';
  network: 'up' | 'cut';
  /** Whether the corosync link between the nodes works. All other traffic depends on `network`. */
  linked: boolean;
  /** After corosync has stopped, the node's API keeps reporting a quorum of these (measured). */
  lastMembers?: ReadonlySet<string> | undefined;
  /** A firewall silently drops the packets between this node and the others. */
  dropsPackets: boolean;
  api: boolean;
  /** How many of the API's workers are waiting for another machine. */
  blockedWorkers: number;
  /** The node's API accepts connections but never responds. */
  hung: boolean;
  /** The node is shutting down, and its API has stopped. */
  goingDown: boolean;
  /** Corosync is running. */
  corosync: boolean;
  /** Whether the node is in the majority partition; false while corosync sees it as isolated. */
  member: boolean;
  bootedAt: number;
  /** The `bootedAt` of the last boot whose shutdown has begun. */
  stoppingBoot?: number;
  /** The nodes that have been in its partition since its boot. */
  met: Set<string>;
  /** When the node stopped responding to the other nodes; null: it is responding. */
  silentSince: number | null;
  /** pvestatd has reported since the last boot. */
  reporting: boolean;
  /** The node was removed from the cluster. */
  removed: boolean;
  /** How often a new machine has joined under this name. Each has a new certificate. */
  replacements: number;
  /** The boot hold is installed (boot-hold.ts). On a stand-alone node, it is that of a mutual pair. */
  bootHold: boolean;
  /** The boot, by its `bootedAt`, during which the hold has ended or needs no answer. */
  clearedBoot: number;
  /** ProxWarden has run on this node. */
  hasProxWarden?: boolean;
  /** ProxWarden's last answer to the hold, and the boot during which it was given. */
  answer?: { readonly bootedAt: number; readonly guests: HoldAnswer };
  /** Asked in each second of the hold with quorum. While it is true, the hold does not end. */
  isMarked?: () => boolean;
  /** `startall-onboot-delay`, in seconds. */
  onbootDelay: number;
  /** pmxcfs runs in local mode, in which it is writable without other nodes. */
  separated: boolean;
}

/** The nodes on one network, by address, whichever lab they belong to. */
export type Lan = Map<string, NodeState>;

/** All nodes in their state after a day of normal operation. */
export function runningNodes(core: Core, spec: WorldSpec): NodeState[] {
  return spec.nodes.map((node, index) => ({
    name: node.name,
    ip: node.ip,
    nodeid: spec.cluster === null ? 0 : index + 1,
    memoryBytes: (node.memoryMiB ?? 16_384) * 1_048_576,
    power: 'on',
    network: 'up',
    linked: true,
    dropsPackets: false,
    api: true,
    blockedWorkers: 0,
    hung: false,
    goingDown: false,
    corosync: true,
    member: true,
    bootedAt: core.now() - DAY_MS,
    met: new Set(spec.nodes.map(({ name }) => name)),
    silentSince: null,
    reporting: true,
    removed: false,
    replacements: 0,
    bootHold: false,
    clearedBoot: core.now() - DAY_MS,
    onbootDelay: node.onbootDelay ?? 0,
    separated: false,
  }));
}

/** Whether corosync runs on the node, and both its network and its link to the other nodes work. */
export function connected(node: NodeState): boolean {
  return node.corosync && node.network === 'up' && node.linked;
}
