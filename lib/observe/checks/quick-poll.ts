/** Polls only the services, which is enough between two full runs. Does not query the clusters. */
import { probesPass } from '../../decide/health/verdict.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import type { Runtime } from '../../model/runtime.ts';
import { probeAll } from './probe-pool.ts';

/** If a service takes longer than this, a full run checks it. */
const QUICK_TIMEOUT_MS = 1_000;

/** Whether all services pass their checks promptly and at the first attempt. Rejects when `signal` aborts. */
export async function allChecksPassQuickly(
  guests: readonly ProtectedGuest[],
  runtime: Pick<Runtime, 'clock' | 'probe' | 'slots'>,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const jobs = guests.flatMap(({ name, checks }) => checks.map((spec) => ({ key: name, spec })));
  const results = await probeAll(jobs, (spec, inner) => runtime.probe(withQuickTimeout(spec), inner), {
    clock: runtime.clock,
    slots: jobs.some(({ spec }) => spec.kind === 'ping') ? await runtime.slots?.() : undefined,
    signal,
  });
  return guests.every((guest) => probesPass(guest, results.get(guest.name) ?? []));
}

/** Shortens a check's timeout. A plugin keeps its own, since it would have to be killed. */
function withQuickTimeout(spec: ProbeSpec): ProbeSpec {
  if (spec.kind === 'exec') return spec;
  return { ...spec, attempts: 1, timeoutMs: Math.min(spec.timeoutMs, QUICK_TIMEOUT_MS) };
}
