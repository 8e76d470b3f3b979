/** Interprets the responses of a service that fails its checks. A wrong response is a sign of life. Pure. */

import type { ProbeResult } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';

type Checked = Pick<ProtectedGuest, 'checks'>;

/** Any response from the service itself, good or bad; null: there is none. Refusals and pings come from the kernel. */
export function anyServiceResponse({ checks }: Checked, probes: readonly ProbeResult[]): ProbeResult | null {
  const pings = checks.filter(({ kind }) => kind === 'ping').map(({ label }) => label);
  return (
    probes.find((p) => p.said !== undefined) ?? probes.find((p) => p.ok && !pings.includes(p.probe)) ?? null
  );
}

/**
 * An unexpected response, if every failing check got one. The service may be working for its users, and would respond
 * the same way on any node. Null: some check failed in another way.
 */
export function unexpectedResponse(probes: readonly ProbeResult[]): ProbeResult | null {
  const bad = probes.filter((p) => !p.ok);
  return bad.every((p) => p.said === 'other') ? (bad[0] ?? null) : null;
}

/** Whether every failing check got a response: an error page, or an unexpected result. */
export function respondsWithError(probes: readonly ProbeResult[]): boolean {
  return probes.every(({ ok, said }) => ok || said !== undefined);
}
