/** Describes a dependency that fails with a node, and the fix. Pure. */

import { guestLabel } from '../../../../model/cluster/guest-kind.ts';
import { listed } from '../../../../util/text.ts';
import type { Machine } from '../facts.ts';
import type { Dependency } from './dependencies.ts';
import type { Loss, Unlocated } from './locate.ts';

export function lossText(loss: Loss): string {
  const { role, machine } = loss;
  const where =
    machine.guest === null ? machine.node : `${machineName(machine)}, which fails with ${machine.node}`;
  const relation = {
    provider: machine.guest === null ? 'runs on' : 'runs in',
    'name-server': 'needs the name server',
    gateway: 'is behind the gateway',
  }[role];
  return `${subjectOf(loss)} ${relation} ${where}`;
}

export function unlocatedText(unlocated: Unlocated, node: string): string {
  const { why, candidates } = unlocated;
  const reason = {
    'unknown-host': 'is a program, or its URL cannot be read',
    unresolved: 'has a name that the ProxWarden host cannot resolve',
    unmatched: `may be ${listed(candidates.map(machineName))}`,
  }[why];
  return `${subjectOf(unlocated)} ${reason}; the prediction assumes that it does not fail with ${node}`;
}

export function machineName({ guest, node }: Machine): string {
  return guest === null ? node : `${guest.name} (${guestLabel(guest)})`;
}

function subjectOf({ kind, name, host, isSecret }: Dependency): string {
  return {
    host: 'ProxWarden',
    qdevice: `the QDevice (${host})`,
    endpoint: `the API endpoint ${host}`,
    fence: `the fence device of ${name} (${host})`,
    storage: `the server of storage ${name} (${host})`,
    share: `the server of the share ${name}`,
    canary: `the canary ${name}`,
    check: `the check of ${name} (${host})`,
    notification: `the notification target ${name}${isSecret === true || host === '' ? '' : ` (${host})`}`,
  }[kind];
}

export function lossAdvice({ kind, role, host, machine: { node } }: Loss): string {
  if (kind === 'check')
    return `add ${host} to /etc/hosts on the ProxWarden host, or check the guest’s address (an http check takes the name as \`site\`)`;
  if (role === 'name-server')
    return kind === 'notification'
      ? 'add a notification target that works without a name server, such as ntfy over https'
      : `add a name server that does not run on ${node} to the ProxWarden host, or replace ${host} with its address in the inventory`;
  if (role === 'gateway')
    return kind === 'notification'
      ? `add a notification target in the local network that does not run on ${node}, such as your own ntfy server`
      : `connect ${kind === 'storage' || kind === 'share' || kind === 'qdevice' ? 'the nodes' : 'the ProxWarden host'} directly to the network of ${host}`;
  return {
    host: 'run ProxWarden on a machine outside the cluster, such as a Raspberry Pi or the NAS',
    qdevice: 'run corosync-qnetd on a machine outside the cluster',
    endpoint: 'list the nodes’ own addresses under api.endpoints',
    fence: `control the plug of ${node} directly (\`shelly\`, \`tasmota\`), or through a machine that does not run on ${node}`,
    storage: `use a storage whose server does not run on ${node} for the guests of ${node}`,
    share: `serve the share from a machine that does not fail with ${node}`,
    canary: 'use canaries outside the cluster',
    notification: `add a notification target that does not run on ${node}`,
  }[kind];
}
