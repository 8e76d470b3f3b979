/** Lets a check by name reach its guest while no name server responds. Pure. */

import type { ProbeResult } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import type { GuestState } from '../../model/state/state.ts';
import { getOwn } from '../../util/lists.ts';

type Addresses = Pick<GuestState, 'passedAt'>;

/** The value of `passedAt` after these results. */
export function addressesPassedAt(
  { passedAt = {} }: Addresses,
  probes: readonly ProbeResult[],
): Addresses['passedAt'] {
  const entries = probes.flatMap(({ probe, ok, address }) => {
    const last = (ok ? address : undefined) ?? getOwn(passedAt, probe);
    return last === undefined ? [] : [[probe, last] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** The guest with each check that could not be run aimed at the address where it last passed; null: there is none. */
export function atLastAddresses(
  guest: ProtectedGuest,
  record: Addresses | undefined,
  probes: readonly ProbeResult[],
): ProtectedGuest | null {
  const checks = guest.checks.map((check, index) => {
    const address = probes[index]?.unknown === true ? getOwn(record?.passedAt ?? {}, check.label) : undefined;
    return address === undefined ? check : aimedAt(check, address);
  });
  return checks.some((check, index) => check !== guest.checks[index]) ? { ...guest, checks } : null;
}

function aimedAt(check: ProbeSpec, address: string): ProbeSpec {
  if (check.kind === 'dns') return { ...check, server: address };
  if (check.kind !== 'http') return 'host' in check ? { ...check, host: address } : check;
  const url = new URL(check.url);
  const site = check.site ?? url.hostname;
  url.hostname = address.includes(':') ? `[${address}]` : address;
  return { ...check, url: url.href, site };
}
