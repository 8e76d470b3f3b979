/** Recognises a service that passes its own check but fails a check of something else: the fault is external. Pure. */

import { isIP } from 'node:net';
import type { ProbeResult } from '../../model/cluster/observation.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import type { State } from '../../model/state/state.ts';
import { once } from '../../util/once.ts';
import { hostIn } from '../../util/url.ts';

type InventoryPart = Pick<Inventory, 'clusters' | 'guests'>;

/**
 * The failing check, if the guest itself responds and every failing check depends on something else. While its own page
 * responds, that is a program, another machine, or another page of the same server (which may need a database). A DNS
 * query for an internet name depends on the upstream servers. Null: the failure is the guest's own, as when another of
 * its services is down.
 */
export function externalFailure(
  { name, checks }: Pick<ProtectedGuest, 'name' | 'checks'>,
  probes: readonly ProbeResult[],
  { inventory, state }: { readonly inventory: InventoryPart; readonly state: Pick<State, 'containers'> },
): ProbeResult | null {
  const bad = probes.filter(({ ok }) => !ok);
  if (bad.length === 0) return null;
  const own = state.containers[name]?.identity?.ips ?? [];
  const others = once(() => hostsOfOthers(name, inventory, state));
  const isElsewhere = (host: string): boolean =>
    !own.includes(host) && (others().has(host) || (own.length > 0 && isIP(host) !== 0));
  const isOk = (check: ProbeSpec): boolean => probes.some((p) => p.ok && p.probe === check.label);
  const pages = checks.flatMap((check) =>
    check.kind === 'http' && isOk(check) && !isElsewhere(hostOf(check) ?? '') ? [new URL(check.url)] : [],
  );
  const isOther = (check: ProbeSpec): boolean => {
    const host = hostOf(check);
    if (host === null || isElsewhere(host)) return true;
    return check.kind === 'http' && pages.some(({ origin }) => origin === new URL(check.url).origin);
  };
  const isUpstream = (check: ProbeSpec, { answered, said }: ProbeResult): boolean => {
    if (check.kind !== 'dns' || !isInternetName(check.name)) return false;
    // SERVFAIL comes from the server itself. A refused connection shows that the server is not running.
    if (answered) return said !== undefined;
    return (
      checks.some((other) => other.kind !== 'ping' && isOk(other) && hostOf(other) === check.server) ||
      pages.length > 0
    );
  };
  const isExternal = (probe: ProbeResult): boolean =>
    checks.some(
      (check) =>
        check.label === probe.probe && (isUpstream(check, probe) || (pages.length > 0 && isOther(check))),
    );
  return bad.every(isExternal) ? (bad[0] ?? null) : null;
}

/** Whether a DNS server must resolve this name upstream. Names without a dot, and these domains, are private. */
function isInternetName(name: string): boolean {
  return (
    /\.[a-z]/i.test(name) &&
    !/\.(?:arpa|box|corp|hole|home|internal|intranet|lan|local|localdomain|localhost|private|test)\.?$/i.test(
      name,
    )
  );
}

/** The host that a check targets; null: only the check's program knows. */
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

/** The hosts of canaries and of the other guests. */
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
