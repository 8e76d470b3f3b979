/** Shows what kind of PCI device a VM uses, since that decides whether a copy is useful without it. Pure. */

import { pciAddresses } from '../../../../model/cluster/node-hardware.ts';
import { getOwn } from '../../../../util/lists.ts';
import { finding, type ClusterContext, type GuestContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';

const STORAGE_CLASS = '0x01';

/** Keyed by PCI class code prefix: the class with its subclass, or the class alone. */
const CLASS_NAMES: Readonly<Record<string, string>> = {
  [STORAGE_CLASS]: 'a storage controller',
  '0x02': 'a network controller',
  '0x03': 'a GPU',
  '0x04': 'an audio or video device',
  '0x0c03': 'a USB controller',
  '0x12': 'an accelerator',
};

export function checkPciDevices(
  { view }: ClusterContext,
  { at, detail }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  const present = view?.nodes.find(({ name }) => name === at?.node)?.pci ?? [];
  const devices = detail?.config.devices.filter(({ key }) => key.startsWith('hostpci')) ?? [];
  return devices.flatMap(({ key, path }) => {
    const cards = present.filter(({ address }) => pciAddresses(path).some((id) => address.startsWith(id)));
    const storage = cards.find(({ classCode }) => classCode.startsWith(STORAGE_CLASS));
    const card = storage ?? cards[0];
    if (card === undefined) return [];
    const { classCode, name } = card;
    const kind =
      getOwn(CLASS_NAMES, classCode.slice(0, 6)) ??
      getOwn(CLASS_NAMES, classCode.slice(0, 4)) ??
      `of PCI class ${classCode}`;
    const text = `${key} is ${kind}${name === null ? '' : ` (${name})`}`;
    return storage === undefined
      ? finding('pci-device', about, text, null)
      : finding(
          'pci-storage',
          about,
          `${text}; the data on its disks is not backed up, and would stay on ${at?.node ?? ''}`,
          'keep the data on virtual disks, or replicate it from inside the guest',
        );
  });
}
