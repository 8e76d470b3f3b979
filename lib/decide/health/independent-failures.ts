/**
 * Attributes the fault when several guests fail together. A timeout may be caused by the ProxWarden host's network, but
 * a wrong response has crossed that network. Pure.
 */

import type { ProbeResult } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { probeHost } from '../../model/inventory/probe.ts';
import { addTo } from '../../util/lists.ts';

export interface FailingGuest {
  readonly guest: Pick<ProtectedGuest, 'name' | 'checks'>;
  readonly probes: readonly ProbeResult[];
  /** The known addresses of the guest's current copy. */
  readonly ips: readonly string[];
}

/**
 * Names of guests that return a bad response from a dedicated address. If the checks of several guests get such
 * responses from one address (a proxy, a portal), they count only for the guest that owns the address.
 */
export function independentlyFailing(failing: readonly FailingGuest[]): ReadonlySet<string> {
  const users = new Map<string, FailingGuest[]>();
  for (const guest of failing) for (const address of respondingAddresses(guest)) addTo(users, address, guest);
  const own = [...users].flatMap(([address, those]) => {
    const owners = those.length === 1 ? those : those.filter(({ ips }) => ips.includes(address));
    return owners.length === 1 ? owners : [];
  });
  return new Set(own.map(({ guest }) => guest.name));
}

/** The addresses that responded to the failing checks: with a refusal, a wrong page, or a connection without data. */
function respondingAddresses({ guest: { checks }, probes }: FailingGuest): ReadonlySet<string> {
  const addresses = probes
    .filter(({ ok, answered }) => !ok && answered)
    .map(({ probe, address }) => {
      const spec = checks.find(({ label }) => label === probe);
      return address ?? (spec === undefined ? '' : probeHost(spec));
    });
  return new Set(addresses.filter((address) => address !== ''));
}
