/** Decides how long to wait for a service, or a canary, that does not answer. That depends on the purpose of the look. */
import { onAbort } from '../util/abort.ts';
import { abortReason } from '../util/clock.ts';
import type { ProtectedGuest, Inventory } from '../model/inventory/inventory.ts';
import type { ProbeSpec } from '../model/inventory/probe.ts';
import { guestsAt } from '../model/cluster/guest-lookup.ts';
import type { ClusterView, Observation, ProbeResult } from '../model/cluster/observation.ts';
import type { Runtime } from '../model/runtime.ts';
import type { State } from '../model/state/state.ts';
import { PAUSE_BETWEEN_ATTEMPTS_MS } from './probe.ts';
import { probeKey, type TimeoutCache } from './timeout-cache.ts';
import { hostIn } from '../util/url.ts';

/** A check with a longer timeout is asked anew by each look, since a remembered silence would be too old. */
const MAX_CACHED_TIMEOUT_MS = 5_000;

/** The node of the container's current copy, when these views say that all of it is silent; else null. */
export function failedNodeOf(
  { name, cluster, vmid }: ProtectedGuest,
  views: readonly ClusterView[],
  { containers }: Pick<State, 'containers'>,
): string | null {
  const known = containers[name]?.current;
  const view = views.find((candidate) => candidate.cluster === (known?.cluster ?? cluster));
  if (view === undefined || !(view.quorate || view.leftAlone !== undefined)) return null;
  const at = known?.node ?? guestsAt(view, vmid)[0]?.node;
  const node = view.nodes.find((candidate) => candidate.name === at);
  const dead = node?.online === false && node.apiAnswers === false && node.pingAnswers !== true;
  return dead ? node.name : null;
}

/**
 * Asks as the check says, but only until `dead` names the container's node: then the container counts as silent, too. For looks
 * that only inform. Rejects when `signal` aborts.
 */
export async function probeUnlessNodeFailed(
  spec: ProbeSpec,
  {
    runtime,
    signal,
    dead,
  }: { runtime: Runtime; signal: AbortSignal | undefined; dead: Promise<string | null> },
): Promise<ProbeResult> {
  const cancel = new AbortController();
  const removeListener =
    signal === undefined ? undefined : onAbort(signal, () => cancel.abort(abortReason(signal)));
  let on: string | null = null;
  const giveUp = async (): Promise<void> => {
    on = await dead;
    if (on !== null) cancel.abort(NODE_FAILED);
  };
  // The code that reads the cluster reports this error.
  giveUp().catch(() => undefined);
  try {
    return await runtime.probe(spec, cancel.signal);
  } catch (error) {
    if (on === null || signal?.aborted === true) throw error;
    const reason = 'silent, like everything on its node';
    return { probe: spec.label, ok: false, answered: false, latencyMs: null, reason, attempts: 1 };
  } finally {
    removeListener?.();
  }
}

const NODE_FAILED = new Error('its node is dead');

/**
 * Asks for a look that an action depends on. A silence counts after the full time of an attempt, and is then not waited for
 * again as long as it lasts. `key`: the owner of the check.
 */
export async function probeWithTimeoutCache(
  spec: ProbeSpec,
  key: string,
  {
    runtime,
    signal,
    silences,
  }: { runtime: Runtime; signal: AbortSignal | undefined; silences: TimeoutCache },
): Promise<ProbeResult> {
  if (!isCacheable(spec)) return runtime.probe(spec, signal);
  return silences.probes.ask(probeKey(key, spec), (inner, alive) =>
    probeConcurrently(spec, { runtime, signal: inner, alive }),
  );
}

function isCacheable(spec: ProbeSpec): boolean {
  return spec.kind !== 'exec' && spec.timeoutMs <= MAX_CACHED_TIMEOUT_MS;
}

/** Starts the checks of a guest early, because a later step needs to know that they time out. */
export function prestartChecks(
  { name, checks }: ProtectedGuest,
  runtime: Runtime,
  silences: TimeoutCache,
): void {
  for (const spec of checks)
    // The code that waits for the answer later gets the error.
    if (isCacheable(spec))
      probeWithTimeoutCache(spec, name, { runtime, signal: undefined, silences }).catch(() => undefined);
}

/** Repeats the checks that got no response in an observation, and returns all results. A known silence takes only a moment. */
export async function repeatUnansweredChecks(
  probes: Observation['probes'],
  guests: Inventory['guests'],
  deps: Parameters<typeof probeWithTimeoutCache>[2],
): Promise<Observation['probes']> {
  const entries = Object.entries(probes).map(async ([name, results]) => {
    const renewed = results.map(async (result, index) => {
      const spec = guests[name]?.checks[index];
      return result.answered || spec === undefined || !isCacheable(spec)
        ? result
        : probeWithTimeoutCache(spec, name, deps);
    });
    return [name, await Promise.all(renewed)] as const;
  });
  return Object.fromEntries(await Promise.all(entries));
}

/** Runs all attempts of a check, each begun soon after the one before, whether that has ended or not. The first good one counts. */
async function probeConcurrently(
  spec: ProbeSpec,
  { runtime, signal, alive }: { runtime: Runtime; signal: AbortSignal; alive: () => void },
): Promise<ProbeResult> {
  const finished = new AbortController();
  const removeListener = onAbort(signal, () => finished.abort(abortReason(signal)));
  const tried: ProbeResult[] = [];
  const attempt = async (n: number): Promise<ProbeResult> => {
    if (n > 0) await runtime.clock.sleep(n * PAUSE_BETWEEN_ATTEMPTS_MS, finished.signal);
    const result = await runtime.probe({ ...spec, attempts: 1 }, finished.signal);
    tried.push(result);
    if (result.answered) alive();
    return result;
  };
  if (spec.kind === 'http')
    probePort(spec, runtime, finished.signal).then(
      (opened) => opened && alive(),
      () => undefined,
    );
  try {
    const result = await new Promise<ProbeResult>((resolve, reject) => {
      const all = Array.from({ length: spec.attempts }, async (_, n) => {
        const candidate = await attempt(n);
        if (candidate.ok) resolve(candidate);
        return candidate;
      });
      // Of the failed attempts, one with a sign of life says most.
      Promise.all(all).then(
        (attemptResults) =>
          resolve(
            attemptResults.find((attemptResult) => attemptResult.answered) ??
              attemptResults[0] ??
              noAttempts(spec),
          ),
        reject,
      );
    });
    return { ...result, attempts: tried.length };
  } finally {
    removeListener();
    finished.abort(RESULT_KNOWN);
  }
}

/** Tries only the connection. A web server may take its time for a page, but whether its port accepts or refuses is known at once. */
async function probePort(
  { url, label, timeoutMs }: ProbeSpec & { readonly kind: 'http' },
  runtime: Runtime,
  signal: AbortSignal,
): Promise<boolean> {
  const { port, protocol } = new URL(url);
  const defaultPort = protocol === 'https:' ? 443 : 80;
  const portProbe = {
    kind: 'tcp',
    host: hostIn(url),
    port: port === '' ? defaultPort : Number(port),
    label,
    timeoutMs,
    attempts: 1,
  } as const;
  return (await runtime.probe(portProbe, signal)).answered;
}

const RESULT_KNOWN = new Error('it is known by now');

function noAttempts({ label }: ProbeSpec): never {
  throw new Error(`bug: ${label} has no attempts`);
}
