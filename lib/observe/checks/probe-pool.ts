/**
 * Runs many checks concurrently. Each check's deadline starts when the check does, so it can only be delayed while it
 * waits for a slot. A socket-only check gives up its slot if there is no prompt response, so hanging ones delay no
 * others. A check that starts a process keeps its slot: a hundred plugins at once would slow each other down on a small
 * host, which would resemble failing services. The three kinds (sockets, pings, plugins) never wait for each other.
 * With `h` pings or plugins hanging, the last of that kind starts after at most floor(h / slots) × (timeout + 200 ms) ×
 * attempts; with fewer hanging than slots, they cause no such delay.
 */

import pLimit from 'p-limit';
import type { ProbeResult } from '../../model/cluster/observation.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import { abortReason, type Clock } from '../../util/clock.ts';
import { addTo } from '../../util/lists.ts';

export interface KeyedProbe {
  /** The owner of the check: a guest's name, or a cluster's canaries. */
  readonly key: string;
  readonly spec: ProbeSpec;
}

/** How many checks of each kind run concurrently: tcp, http and dns are `sockets`. */
interface ProbeConcurrency {
  /** Counts only recently started checks; one that hangs frees its slot. */
  readonly sockets: number;
  readonly pings: number;
  readonly execs: number;
}

const DEFAULT_SLOTS: ProbeConcurrency = { sockets: 256, pings: 64, execs: 16 };
/** A check without a response after this time gives its slot to the next one, and keeps running. */
const SLOT_HOLD_MS = 100;
/** The total socket limit, including hanging ones: below Linux's open-file limit for a process that can't raise it. */
const SOCKETS_MAX = 4_000;

export interface ProbeAllOptions {
  readonly clock: Clock;
  readonly slots?: Partial<ProbeConcurrency> | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Runs all probes with `run`. The results are by key, in the order of `probes`; every key of `probes` is there.
 * Rejects only when `run` does, or with the signal's reason when `signal` aborts; waiting probes are then not started.
 */
export async function probeAll(
  probes: readonly KeyedProbe[],
  run: (spec: ProbeSpec, signal: AbortSignal | undefined, key: string) => Promise<ProbeResult>,
  options: ProbeAllOptions,
): Promise<Map<string, ProbeResult[]>> {
  const { clock, signal } = options;
  const slots = { ...DEFAULT_SLOTS, ...options.slots };
  const start = ({ key, spec }: KeyedProbe): Promise<ProbeResult> =>
    signal?.aborted === true ? Promise.reject(abortReason(signal)) : run(spec, signal, key);
  const pools: Record<keyof ProbeConcurrency, Limit> = {
    sockets: expiringSlotLimit(slots.sockets, clock),
    pings: pLimit(slots.pings),
    execs: pLimit(slots.execs),
  };
  const results = await Promise.all(
    probes.map((probe) => pools[POOL_OF[probe.spec.kind]](() => start(probe))),
  );
  const byKey = new Map<string, ProbeResult[]>();
  probes.forEach(({ key }, index) => {
    const result = results[index];
    if (result !== undefined) addTo(byKey, key, result);
  });
  return byKey;
}

type Limit = <T>(job: () => Promise<T>) => Promise<T>;

/** Like pLimit, but counts only tasks started within the last SLOT_HOLD_MS, and allows at most SOCKETS_MAX in total. */
function expiringSlotLimit(slotCount: number, clock: Clock): Limit {
  const waiting: (() => void)[] = [];
  let next = 0;
  let running = 0;
  let slotHolders = new Set<object>();
  let isExpiring = false;
  const mayStart = (): boolean =>
    next < waiting.length && slotHolders.size < slotCount && running < SOCKETS_MAX;
  const startNext = (): void => {
    while (mayStart()) {
      waiting[next]?.();
      next += 1;
    }
    if (next < waiting.length && !isExpiring) void expireSlots();
  };
  /** While tasks are waiting, frees the slots of those that have no response yet. */
  async function expireSlots(): Promise<void> {
    isExpiring = true;
    while (next < waiting.length) {
      const before = slotHolders;
      slotHolders = new Set(before);
      const due = clock.now() + SLOT_HOLD_MS;
      await clock.sleep(SLOT_HOLD_MS);
      // If the event loop is lagging, free no slots: responses may have arrived that are not processed yet.
      if (clock.now() - due < SLOT_HOLD_MS / 2) for (const holder of before) slotHolders.delete(holder);
      startNext();
    }
    isExpiring = false;
  }
  return (job) =>
    new Promise((resolve, reject) => {
      waiting.push(() => {
        const token = {};
        running += 1;
        slotHolders.add(token);
        const ended = (): void => {
          running -= 1;
          slotHolders.delete(token);
          startNext();
        };
        job().then(resolve, reject).finally(ended);
      });
      startNext();
    });
}

const POOL_OF: Readonly<Record<ProbeSpec['kind'], keyof ProbeConcurrency>> = {
  tcp: 'sockets',
  http: 'sockets',
  dns: 'sockets',
  ups: 'sockets',
  agent: 'sockets',
  runs: 'sockets',
  ping: 'pings',
  exec: 'execs',
};
