/** Recognises a service whose own page answers while its check of something else fails: its trouble is elsewhere. Pure. */
import { isIP } from 'node:net';
import type { ProtectedGuest, Inventory } from '../model/inventory/inventory.ts';
import type { ProbeSpec } from '../model/inventory/probe.ts';
import type { ProbeResult } from '../model/cluster/observation.ts';
import type { State } from '../model/state/state.ts';
import { hostIn } from '../util/url.ts';

type InventoryPart = Pick<Inventory, 'clusters' | 'guests'>;

/**
 * The failing check, if the service's own page answers, and every failing check uses a program or asks another
 * machine or another page of the same server (which may need a database). Null: the trouble is the container's own,
 * as when another of its services is dead.
 */
export function externalFailure(
  { name, checks }: Pick<ProtectedGuest, 'name' | 'checks'>,
  probes: readonly ProbeResult[],
  { inventory, state }: { readonly inventory: InventoryPart; readonly state: Pick<State, 'containers'> },
): ProbeResult | null {
  const bad = probes.filter(({ ok }) => !ok);
  if (bad.length === 0 || bad.length === probes.length) return null;
  const own = state.containers[name]?.identity?.ips ?? [];
  const others = hostsOfOthers(name, inventory, state);
  const isElsewhere = (host: string): boolean =>
    !own.includes(host) && (others.has(host) || (own.length > 0 && isIP(host) !== 0));
  const isOk = (check: ProbeSpec): boolean => probes.some((p) => p.ok && p.probe === check.label);
  const pages = checks.flatMap((check) =>
    check.kind === 'http' && isOk(check) && !isElsewhere(hostOf(check) ?? '') ? [new URL(check.url)] : [],
  );
  const isOther = (check: ProbeSpec): boolean => {
    const host = hostOf(check);
    if (host === null || isElsewhere(host)) return true;
    return check.kind === 'http' && pages.some(({ origin }) => origin === new URL(check.url).origin);
  };
  const failed = checks.filter(({ label }) => bad.some(({ probe }) => probe === label));
  return pages.length > 0 && failed.every(isOther) ? (bad[0] ?? null) : null;
}

/** The host that a check asks; null: only its program knows. */
function hostOf(check: ProbeSpec): string | null {
  switch (check.kind) {
    case 'tcp':
    case 'ping':
    case 'ups':
      return check.host;
    case 'http':
      return hostIn(check.url);
    case 'dns':
      return check.server;
    case 'agent':
    case 'runs':
    case 'exec':
      return null;
  }
}

/** The hosts of canaries and of the other containers. */
function hostsOfOthers(
  name: string,
  { clusters, guests }: InventoryPart,
  state: Pick<State, 'containers'>,
): ReadonlySet<string> {
  const checks = [
    ...Object.values(clusters).flatMap(({ canaries }) => canaries),
    ...Object.values(guests).flatMap((other) => (other.name === name ? [] : other.checks)),
  ];
  const ips = Object.entries(state.containers).flatMap(([other, { identity }]) =>
    other === name ? [] : (identity?.ips ?? []),
  );
  return new Set([...checks.flatMap((check) => hostOf(check) ?? []), ...ips]);
}
