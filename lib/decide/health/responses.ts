/** Reads the answers of a service that fails its checks. Rule 11: a wrong answer is a sign of life. Pure. */
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ProbeResult } from '../../model/cluster/observation.ts';

type Checked = Pick<ProtectedGuest, 'checks'>;

/** An answer of the service itself, good or bad; null: there is none. Refusals and pings come from the machine's kernel. */
export function anyServiceResponse({ checks }: Checked, probes: readonly ProbeResult[]): ProbeResult | null {
  const pings = checks.filter(({ kind }) => kind === 'ping').map(({ label }) => label);
  return (
    probes.find((p) => p.said !== undefined) ?? probes.find((p) => p.ok && !pings.includes(p.probe)) ?? null
  );
}

/**
 * A wrong answer, if every failing check got an answer and only not the wanted one. The service may work for
 * everybody, and would answer the same on any node. Null: some check got no answer.
 */
export function unexpectedResponse(probes: readonly ProbeResult[]): ProbeResult | null {
  const bad = probes.filter((p) => !p.ok);
  return bad.every((p) => p.said === 'other') ? (bad[0] ?? null) : null;
}

/** Whether every failing check got an answer: an error page, or another one than is wanted. */
export function respondsWithError(probes: readonly ProbeResult[]): boolean {
  return probes.every(({ ok, said }) => ok || said !== undefined);
}
