/**
 * Sentinels: one paused VM for each node, without disk or network, that Proxmox HA keeps started. That arms the node's
 * watchdog. Its HA entry also records the owner's consent, where every ProxWarden host reads it.
 */

import { textOf } from '../../util/advice.ts';
import { proxwarden } from '../steps/actions.ts';
import type { GuestView } from './guest-view.ts';
import type { HaEntry } from './ha.ts';

/** Among the vmids of test copies. */
export const SENTINEL_VMIDS: readonly number[] = Array.from({ length: 64 }, (_, n) => 999_980_001 + n);

const NAME_PREFIX = 'proxwarden-sentinel-';

export interface Sentinel {
  readonly vmid: number;
  /** The node whose watchdog it arms. Proxmox HA moves the VM away while that node is down or in maintenance. */
  readonly node: string;
}

/** The name of the VM, and of the HA rule that brings it back to its node. */
export function sentinelName(node: string): string {
  return `${NAME_PREFIX}${node}`;
}

export function sentinelComment(node: string): string {
  return `ProxWarden sentinel of ${node}: the owner accepts watchdog resets, and the node has the boot hold`;
}

export function sentinelNotes(node: string): string {
  return [
    `ProxWarden sentinel of ${node}. Leave this VM started, and exclude it from backups. It stays paused, and has no disk or network.`,
    'It arms the HA watchdog: a node that is without quorum for about a minute resets with all its guests, so that ProxWarden can fail them over.',
    `Before network work, run ${textOf(proxwarden('fence disarm'))}. To remove the sentinels, run ${textOf(proxwarden('uninstall', [], { watchdog: true }))}.`,
  ].join('\n\n');
}

/** The cluster's list has no name for a new guest, or for one whose node is down. */
export function isSentinelVm({ type, vmid, name }: Pick<GuestView, 'type' | 'vmid' | 'name'>): boolean {
  const isUnnamed = name === '' || name === `VM ${vmid}`;
  return type === 'qemu' && SENTINEL_VMIDS.includes(vmid) && (isUnnamed || name.startsWith(NAME_PREFIX));
}

export function sentinelsIn(entries: readonly HaEntry[]): (Sentinel & HaEntry)[] {
  return entries.flatMap((entry) => {
    const node = /^ProxWarden sentinel of (\S+):/.exec(entry.comment)?.[1];
    const vmid = SENTINEL_VMIDS.find((id) => entry.sid === `vm:${id}`);
    return node === undefined || vmid === undefined ? [] : [{ ...entry, node, vmid }];
  });
}
