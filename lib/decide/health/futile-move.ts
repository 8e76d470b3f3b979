/**
 * Recognises failures that would follow a guest to any node. Such a guest is restarted once at most and not moved, and
 * an operator is alerted. Pure.
 */
import { isIP } from 'node:net';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation, ProbeResult } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { probeHost } from '../../model/inventory/probe.ts';
import { isSameSubnet } from '../../util/address.ts';
import { externalFailure } from './external-failure.ts';
import { unexpectedResponse } from './responses.ts';

type Checked = Pick<ProtectedGuest, 'name' | 'checks'>;

export type FutileMove = { readonly probe: ProbeResult } & (
  | { readonly cause: 'response' | 'external' }
  | { readonly cause: 'address'; readonly checked: string; readonly actual: readonly string[] }
);

/** Why another node would not make the checks pass; null: it might. */
export function whyMoveIsFutile(
  guest: Checked,
  current: Copy,
  context: Parameters<typeof externalFailure>[2] & { readonly observation: Observation },
): FutileMove | null {
  const probes = context.observation.probes[guest.name] ?? [];
  const unexpected = unexpectedResponse(probes);
  if (unexpected !== null) return { cause: 'response', probe: unexpected };
  const external = externalFailure(guest, probes, context);
  if (external !== null) return { cause: 'external', probe: external };
  return changedAddress(guest, probes, detailOfCopy(context.observation, current)?.reportedIps ?? []);
}

/**
 * The checks go to addresses that the guest doesn't have, and it has another one in the same subnet. A copy keeps the
 * MAC address, and so gets the same lease. An address in another subnet proves nothing, since it may be forwarded to
 * the guest.
 */
export function changedAddress(
  guest: Checked,
  probes: readonly ProbeResult[],
  reported: readonly string[],
): FutileMove | null {
  const unreached = unreachedAddresses(guest, probes);
  if (unreached.some(({ address }) => reported.includes(address))) return null;
  for (const { probe, address } of unreached) {
    const actual = reported.filter((own) => isSameSubnet(own, address));
    if (actual.length > 0) return { cause: 'address', probe, checked: address, actual };
  }
  return null;
}

/**
 * The checks that target an IP address, if all of them fail; otherwise none. An error page does not count, since a
 * proxy sends it on behalf of a guest that is down.
 */
export function unreachedAddresses(
  { checks }: Checked,
  probes: readonly ProbeResult[],
): { readonly probe: ProbeResult; readonly address: string }[] {
  const addressed = checks.flatMap((check) => {
    const probe = probes.find((result) => result.probe === check.label);
    const address = probe?.address ?? probeHost(check);
    return probe === undefined || isIP(address) === 0 ? [] : [{ probe, address }];
  });
  return addressed.some(({ probe }) => probe.ok || probe.said === 'failure') ? [] : addressed;
}
