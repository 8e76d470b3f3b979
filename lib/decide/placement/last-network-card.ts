/**
 * Keeps a guest from moving without any network card. Its agent or its status would pass the checks, although nobody
 * reaches the copy. Pure.
 */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { isDeletedFromCopy, isUsbKey, mappingOf } from '../../model/cluster/resource-mappings.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { listed } from '../../util/text.ts';
import { restoresAsRoot } from './host-settings.ts';
import { blockingIssue, issueOfSource, USE_ROOT_SHELL, type RestoreIssue } from './issue.ts';

type Cards = Pick<ArchivedConfig, 'nets' | 'devices'>;

/**
 * Whether a copy without this device would have no network card. A failed node cannot tell what a device is, so in a VM
 * without a virtual card each PCI device counts as one, or else each USB device.
 */
export function isLastCard({ nets, devices }: Cards, key: string, acceptLoss: readonly string[]): boolean {
  if (nets.length > 0) return false;
  const pci = devices.filter((device) => device.key.startsWith('hostpci'));
  const cards = pci.length > 0 ? pci : devices.filter(isUsbKey);
  const kept = cards.filter((card) => mappingOf(card) !== null && !isDeletedFromCopy(card, acceptLoss));
  return cards.some((card) => card.key === key) && kept.every((card) => card.key === key);
}

/** Applies only to a copy that takes over the service. A test copy needs no network. */
export function lastCardIssues(
  { failover }: Pick<ProtectedGuest, 'failover'>,
  config: ArchivedConfig,
): RestoreIssue[] {
  const { acceptLoss } = failover;
  const { nets, devices, raw } = config;
  const hasRawCard = raw.some(({ key }) => /^lxc\.net\.\d+\.link$/.test(key));
  if (nets.length === 0 && hasRawCard && !restoresAsRoot(failover, config))
    return [
      blockingIssue(
        'a token does not restore lxc.net lines, so the copy would have no network card',
        USE_ROOT_SHELL,
      ),
    ];
  const lost = devices
    .filter((device) => mappingOf(device) === null || isDeletedFromCopy(device, acceptLoss))
    .map(({ key }) => key)
    // `deviceIssues` reports a loss that is not accepted.
    .filter((key) => acceptLoss.includes(key) && isLastCard(config, key, acceptLoss));
  if (lost.length === 0) return [];
  return [
    issueOfSource(
      `without ${listed(lost)}, the copy would have no network card`,
      `give the VM a virtual card, or use a resource mapping (Datacenter → Resource Mappings) with a card on each node and remove ${listed(lost)} from failover.runWithout and failover.acceptLoss; then create a new backup`,
    ),
  ];
}
