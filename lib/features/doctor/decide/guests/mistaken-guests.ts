/** Finds other guests that can pass a guest's checks in its place. Pure. */

import { allCopies } from '../../../../decide/copies/find-copies.ts';
import { adoptStep } from '../../../../decide/copies/identity.ts';
import { guestLabel } from '../../../../model/cluster/guest-kind.ts';
import { probeHost } from '../../../../model/inventory/probe.ts';
import { isLoopback } from '../../../../util/address.ts';
import { textOf } from '../../../../util/advice.ts';
import { finding, protectedGuests, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Machine, Subject } from '../facts.ts';

export function checkMistakenGuests(context: DoctorContext): DoctorFinding[] {
  const machines = context.facts.network?.guests ?? [];
  return protectedGuests(context).flatMap(({ guest, at, copies, detail }) => {
    const own = machines.find((each) => each.cluster === at?.cluster && each.guest?.vmid === at.vmid);
    if (at === null || own === undefined) return [];
    const about: Subject = { cluster: guest.cluster, kind: 'container', name: guest.name };
    const checked = guest.checks.map((check) => probeHost(check));
    const ours = allCopies(copies);
    return machines.flatMap((other) => {
      const { guest: ref, cluster, node, addresses } = other;
      if (ref === null || ours.some((copy) => copy.cluster === cluster && copy.vmid === ref.vmid)) return [];
      const usable = addresses.filter((address) => !isLoopback(address));
      // The addresses that an agent reports may be private to the guest.
      const shared = usable.find(
        (address) =>
          own.addresses.includes(address) &&
          (checked.includes(address) || detail?.ips.includes(address) === true),
      );
      // A restore keeps the name, and may have the newest data.
      const keep =
        ref.name === own.guest?.name
          ? `if ${guestLabel(ref)} has replaced ${guestLabel(at)}, shut ${guestLabel(at)} down, and run ${textOf(adoptStep(guest, { cluster, vmid: ref.vmid }))}; otherwise `
          : '';
      if (shared !== undefined && shareNetwork(own, other))
        return finding(
          'address-shared',
          about,
          `${guestLabel(ref)} on ${node} also uses its address ${shared}`,
          `${keep}stop ${guestLabel(ref)} or change its address, since it can pass the checks and block a failover; ${guest.name} is ${guestLabel(at)} on ${at.node}`,
        );
      // With the name of its entry, the guest is the right one, and is checked through a proxy.
      const isMistaken =
        shared === undefined && checked.every((host) => usable.includes(host)) && !isNamed(own, guest.name);
      return isMistaken
        ? finding(
            'check-other-guest',
            about,
            `its checks reach ${guestLabel(ref)} (${ref.name}), but its vmid selects ${guestLabel(at)} (${own.guest?.name ?? ''})`,
            `correct the vmid or the checks (${guest.file}:${guest.line})`,
          )
        : [];
    });
  });
}

function isNamed({ guest }: Machine, name: string): boolean {
  return guest?.name.toLowerCase().startsWith(name.toLowerCase()) === true;
}

function shareNetwork(one: Machine, other: Machine): boolean {
  const networks = ({ nets = [] }: Machine): string[] =>
    nets.flatMap(({ bridge, tag, isDown }) => (isDown === true ? [] : `${bridge}.${tag}`));
  return networks(one).some((network) => networks(other).includes(network));
}
