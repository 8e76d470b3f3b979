/** Finds the problems of a VM's devices and snippets: on any node, and on one target. Pure. */

import { keyRule } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import {
  exclusiveMappingPaths,
  isDeletedFromCopy,
  mappingOf,
  mappingPath,
  RANDOM_DEVICE,
  requiredMappingPaths,
  type Device,
} from '../../model/cluster/resource-mappings.ts';
import { isGranted } from '../../model/cluster/roles.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { configText, listed } from '../../util/text.ts';
import {
  blockingIssue,
  issueOfSource,
  lossIssue,
  type RestoreIssue,
  type RestorePrivileges,
  type RestoreTarget,
} from './issue.ts';
import { isLastCard } from './last-network-card.ts';

function acceptLossHint(key: string): string {
  return `set failover.acceptLoss: [${key}] to accept a copy without it`;
}

/** The issues that apply on every node. */
export function deviceIssues(
  config: ArchivedConfig,
  acceptLoss: readonly string[],
  { mappingGrants }: RestorePrivileges,
): RestoreIssue[] {
  const { devices } = config;
  const denied = requiredMappingPaths(devices, acceptLoss).filter(
    (path) => mappingGrants !== undefined && !isGranted(mappingGrants, path),
  );
  return [
    ...devices.flatMap((device) => deviceIssue(device, config, acceptLoss) ?? []),
    ...[...new Set(denied)].map((path) =>
      blockingIssue(
        `the restore needs Mapping.Use on ${configText(path)}, which the token lacks`,
        toRun(proxwarden('init', [], { rights: true })),
      ),
    ),
  ];
}

function deviceIssue(
  device: Device,
  config: ArchivedConfig,
  acceptLoss: readonly string[],
): RestoreIssue | null {
  const { key, path } = device;
  if (isDeletedFromCopy(device, acceptLoss))
    return lossIssue(`${key} (${configText(path)}) is removed from the copy`, null);
  if (path === RANDOM_DEVICE)
    return lossIssue(
      `${key} uses its node's random number generator (${configText(path)}), so the copy starts only on a node that also has one`,
      null,
    );
  const mapping = mappingOf(device);
  // The data of a shared directory is among the backup's omissions.
  if (mapping?.type === 'dir') return null;
  if (mapping !== null)
    return lossIssue(
      `${key} uses a resource mapping, so the copy starts only on a node that has a device in that mapping`,
      null,
    );
  if (keyRule('qemu', key)?.removal === undefined)
    return lossIssue(
      `${key} is a port of its node (${configText(path)}), so the copy starts only on a node that also has one`,
      null,
    );
  const what = `${key} is a device of its node (${configText(path)}), which only root can restore`;
  const map =
    'use a resource mapping (Datacenter → Resource Mappings) with a device on each node, then create a new backup';
  if (acceptLoss.includes(key)) return lossIssue(`${what}, so the copy starts without it`, null);
  return isLastCard(config, key, acceptLoss)
    ? issueOfSource(`${what}, and without which the copy would have no network card`, map)
    : issueOfSource(what, map, acceptLossHint(key));
}

/** The mappings that the copy keeps and the target cannot serve. */
export function mappingIssues(
  config: ArchivedConfig,
  acceptLoss: readonly string[],
  { node, mappings, reservedDevices }: RestoreTarget,
): RestoreIssue[] {
  const { devices } = config;
  const exclusive = exclusiveMappingPaths(devices, acceptLoss);
  return devices.flatMap((device) => {
    const mapping = mappingOf(device);
    if (mapping === null || mappings === undefined || isDeletedFromCopy(device, acceptLoss)) return [];
    const { key } = device;
    const mayLack = isDeletedFromCopy(device, [key]) && !isLastCard(config, key, acceptLoss);
    const orAccept = mayLack ? `; or ${acceptLossHint(key)}` : '';
    const fix = `add ${mapping.type === 'dir' ? 'a directory' : 'a device'} of ${node} to ${configText(mapping.id)} (Datacenter → ${mapping.type === 'dir' ? 'Directory' : 'Resource'} Mappings)${orAccept}`;
    const entry = mappings.find(({ path }) => path === mappingPath(device));
    if (entry === undefined)
      return [
        blockingIssue(`the mapping ${configText(mapping.id)} of ${key} has no entry for this node`, fix),
      ];
    const users = listed(entry.takenBy.map((vmid) => `VM ${vmid}`));
    if (entry.takenBy.length > 0)
      return [blockingIssue(`the mapping ${configText(mapping.id)} of ${key} is in use by ${users}`, fix)];
    const needed = exclusive.filter((path) => path === entry.path).length;
    const reserved = reservedDevices?.(entry.path) ?? 0;
    if (needed === 0 || needed + reserved <= (entry.free ?? Infinity)) return [];
    const why = reserved > 0 ? 'is reserved for another failover' : 'has too few free devices';
    return [blockingIssue(`the mapping ${configText(mapping.id)} of ${key} ${why}`, fix)];
  });
}

/** Proxmox VE reads cloud-init snippets at each start, and lists them only for a token with Datastore.Allocate. */
export function snippetIssues(
  { vm }: ArchivedConfig,
  acceptLoss: readonly string[],
  { node, storages, snippets = [] }: RestoreTarget,
): RestoreIssue[] {
  if (acceptLoss.includes('cicustom')) return [];
  return (vm?.snippets ?? []).flatMap((volid) => {
    const isShared = storages.some(
      ({ storage, shared, active }) => storage === storageOf(volid) && shared && active,
    );
    if (isShared || snippets.includes(volid)) return [];
    return issueOfSource(
      `the cloud-init snippet ${configText(volid)} is not on a shared storage of this node, and the copy does not start without it`,
      'move the snippet to a shared storage, change cicustom and create a new backup',
      `copy the snippet to ${node} and set failover.acceptLoss: [cicustom]`,
    );
  });
}

/**
 * A start fails without its hookscript. The target's list proves that it is missing only if the token sees it on
 * another node.
 */
export function hookscriptIssues(
  { hookscript }: ArchivedConfig,
  { node, snippets, peers = [] }: RestoreTarget,
): RestoreIssue[] {
  if (hookscript === null || snippets?.includes(hookscript) !== false) return [];
  return peers.some((peer) => peer.snippets?.includes(hookscript) === true)
    ? [
        blockingIssue(
          `the node lacks the hookscript ${configText(hookscript)}`,
          `copy the script to ${node}, or move it to a shared storage`,
        ),
      ]
    : [];
}
