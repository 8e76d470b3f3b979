/**
 * Tells whose fault it is when several containers fail together. Silence may come from the runner's own network, but
 * a wrong answer has come through that network. Pure.
 */
import { addTo } from '../../util/lists.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ProbeResult } from '../../model/cluster/observation.ts';
import { probeHost } from '../../model/inventory/probe.ts';

/** A container that fails. */
export interface FailingGuest {
  readonly guest: Pick<ProtectedGuest, 'name' | 'checks'>;
  readonly probes: readonly ProbeResult[];
  /** The known addresses of the container's current copy. */
  readonly ips: readonly string[];
}

/**
 * Names of containers that send a bad answer from an address of their own. If several containers get such answers
 * from one address (a proxy, a portal), the answers count only for the container that has the address.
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

/** The addresses that answered the failing checks: with a refusal, a wrong page, or a connection on which nothing follows. */
function respondingAddresses({ guest: { checks }, probes }: FailingGuest): ReadonlySet<string> {
  const addresses = probes
    .filter(({ ok, answered }) => !ok && answered)
    .map(({ probe, address }) => {
      const spec = checks.find(({ label }) => label === probe);
      return address ?? (spec === undefined ? '' : probeHost(spec));
    });
  return new Set(addresses.filter((address) => address !== ''));
}
