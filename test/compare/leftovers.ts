/** Invariant 15: what a failback and a cleanup have left, although the owner was not told that it is kept. */

import { isDrillVmid } from '../../lib/model/copies/drill.ts';
import type { TimedHome } from './home.ts';

/** `said`: all that the owner has read since the failback. A standby has the vmid of a test copy, and is meant to stay. */
export function leftovers(
  { stage: { labs }, running, home }: TimedHome,
  said: string,
  hasStandby: boolean,
): string[] {
  const isNamed = (name: number | string): boolean => new RegExp(`\\b${name}\\b`).test(said);
  // Only `web` is failed back.
  const neighbors = labs.containers().filter(({ hostname }) => home.names.slice(1).includes(hostname));
  const isExpected = ({ vmid }: { readonly vmid: number }): boolean =>
    vmid === running?.vmid ||
    neighbors.some((other) => other.vmid === vmid) ||
    (hasStandby && isDrillVmid(vmid));
  const kept = /kept|stays|keeps/.test(said);
  const guests = labs.containers().filter((guest) => !isExpected(guest));
  const disks = labs.all.flatMap(({ storages }) => storages.disks).filter((disk) => !isExpected(disk));
  return [
    ...(running?.node === 'pve1' && running.vmid === 101
      ? []
      : [`web runs as ${running?.vmid} on ${running?.node}`]),
    ...guests.flatMap(({ vmid, node }) => (kept && isNamed(vmid) ? [] : `guest ${vmid} on ${node}`)),
    ...disks.flatMap(({ vmid, volid }) =>
      guests.some((guest) => guest.vmid === vmid) || said.includes(volid) ? [] : volid,
    ),
  ];
}
