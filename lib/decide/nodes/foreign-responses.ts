/**
 * Recognises responses from an address that is not the guest's own: a proxy, or a shared address that another machine
 * takes over (keepalived). They continue while the guest and its node are off. Pure.
 */

import { isIP } from 'node:net';
import type { ProbeResult } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { probeHost } from '../../model/inventory/probe.ts';
import type { GuestState } from '../../model/state/state.ts';
import { isLoopback } from '../../util/address.ts';

type Checked = Pick<ProtectedGuest, 'checks'>;

/** The IP address that a check has contacted; null: it is unknown, or the check has none. */
export function addressOf({ checks }: Checked, { probe, address }: ProbeResult): string | null {
  const check = checks.find(({ label }) => label === probe);
  const host = address ?? (check === undefined ? '' : probeHost(check));
  return isIP(host) === 0 ? null : host;
}

/** Whether the guest's config has static addresses, and the check has contacted another one. */
export function isForeign(
  guest: Checked,
  record: Pick<GuestState, 'identity'> | undefined,
  probe: ProbeResult,
): boolean {
  const address = addressOf(guest, probe);
  // A port forward on this host does not move.
  if (address === null || isLoopback(address)) return false;
  // A config that names only IPv4 addresses leaves IPv6 to SLAAC or DHCP, and vice versa.
  const own = (record?.identity?.ips ?? []).filter((ip) => isIP(ip) === isIP(address));
  return own.length > 0 && !own.includes(address);
}

/** Whether one of the guest's checked addresses is entirely silent, as all of them are once a guest is off. */
export function hasSilentAddress(guest: Checked, probes: readonly ProbeResult[]): boolean {
  const responding = new Set(probes.filter((p) => p.answered).map((p) => addressOf(guest, p)));
  return probes.some((probe) => {
    const address = addressOf(guest, probe);
    return address !== null && probe.unknown !== true && !responding.has(address);
  });
}
