/**
 * Describes how to set up a small machine as a cluster's QDevice: the commands in order, and troubleshooting hints.
 * Pure.
 */

import { deviceVotes } from '../../../../decide/nodes/quorum-without.ts';
import { listed } from '../../../../util/text.ts';
import type { ClusterFacts } from '../facts.ts';

export interface QDeviceRecipe {
  readonly fix: string;
  readonly commands: readonly string[];
  /** Errors that the commands may report, and how to resolve them. */
  readonly troubles: readonly string[];
}

export interface QDeviceInput {
  readonly nodes: readonly { readonly name: string; readonly ip: string | null }[];
  /** The machine that runs ProxWarden. */
  readonly runner: { readonly addresses: readonly string[]; readonly macs: readonly string[] };
}

export const RESTART_QDEVICE = 'systemctl restart corosync-qdevice';

/** The step that restores an existing QDevice's vote; null: there is no QDevice, or it is voting. */
export function qdeviceFix({ qdevice, deaf = [] }: Pick<ClusterFacts, 'qdevice' | 'deaf'>): string | null {
  if (deaf.length > 0) return `run \`${RESTART_QDEVICE}\` on ${listed(deaf)}`;
  const isLost = qdevice !== null && qdevice !== 'unread' && !deviceVotes(qdevice.state);
  return isLost ? 'bring the QDevice back online (`proxwarden doctor` shows how)' : null;
}

/** The default prefix of guests' MAC addresses (Proxmox VE 8.1 and later). */
const GUEST_MAC_PREFIX = 'BC:24:11:';

/** The steps for these nodes. They use the ProxWarden host as the QDevice, unless it fails with one of the nodes. */
export function qdeviceRecipe({ nodes, runner }: QDeviceInput): QDeviceRecipe {
  const { addresses, macs } = runner;
  const names = nodes.map(({ name }) => name);
  const first = names[0] ?? 'one node';
  const isNode = nodes.some(({ ip }) => ip !== null && addresses.includes(ip));
  const isGuest = macs.some((mac) => mac.startsWith(GUEST_MAC_PREFIX));
  const here = isNode || isGuest ? null : nearestAddress(addresses, nodes[0]?.ip ?? '');
  const deviceHost = here === null ? 'the QDevice host' : 'this machine';
  const steps: readonly (readonly [string, string])[] = [
    ['apt install corosync-qnetd', `on ${deviceHost}`],
    ['apt install corosync-qdevice', `on ${listed(names)}`],
    [`pvecm qdevice setup ${here ?? 'ADDRESS'}`, `on ${first}`],
  ];
  const width = Math.max(...steps.map(([command]) => command.length));
  return {
    fix: `set up ${here === null ? 'a small machine outside the cluster' : 'this machine'} as a QDevice, so that the cluster keeps quorum when a node fails. Run these commands as root while all nodes are online (the last one asks for the root password of ${deviceHost}):`,
    commands: steps.map(([command, where]) => `${command.padEnd(width)}  # ${where}`),
    troubles: [
      `“Permission denied”: ${deviceHost} allows root logins only by key. Append /root/.ssh/id_rsa.pub of ${first} to /root/.ssh/authorized_keys on ${deviceHost}, and repeat the last command`,
      `“Host key verification failed”: ${first} does not know the host key of ${deviceHost}. Run \`ssh root@${here ?? 'ADDRESS'}\` on ${first}, verify and accept the key, and repeat the last command`,
      '“corosync-qdevice-net-certutil: command not found”: a node lacks corosync-qdevice',
      '“store already initialised”: repeat the last command with --force',
    ],
  };
}

/** Chooses the address that shares the longest prefix with a node's, since the nodes can reach that network. */
function nearestAddress(addresses: readonly string[], node: string): string | null {
  const common = (address: string): number => {
    let length = 0;
    while (length < address.length && address[length] === node[length]) length += 1;
    return length;
  };
  return addresses.toSorted((a, b) => common(b) - common(a))[0] ?? null;
}
