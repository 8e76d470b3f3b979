/**
 * Remembers silences. A silent address gets its full time once, and is then asked again and again while other work goes on.
 * Each look asks it anew, but does not wait again if it has been silent for its full time within the last seconds: if it lives
 * by now, it answers at once.
 */
import { setMaxListeners } from 'node:events';
import { onAbort } from '../util/abort.ts';
import { abortReason, type Clock } from '../util/clock.ts';
import type { ProbeSpec } from '../model/inventory/probe.ts';
import type { ClusterView, ProbeResult } from '../model/cluster/observation.ts';
import type { PveReads } from '../pve/api.ts';

/** A living address that is not busy answers within this time. */
const QUICK_RESPONSE_MS = 200;
/** How long after its question a silence counts. A start that depends on it comes before the read is ten seconds old. */
const TIMEOUT_VALID_MS = 6_500;
/** If something was listened to for longer, this last part counts. */
const MAX_COUNTED_WAIT_MS = 3_200;
/**
 * The least time from one question to the next. Without it, an address that is refused at once (no network on this side) would
 * be asked without end.
 */
const MIN_RETRY_INTERVAL_MS = 1_000;

/** `alive` is called at the first sign of life, however long the answer takes. */
type Query<T> = (signal: AbortSignal, alive: () => void) => Promise<T>;

interface PendingQuery<T> {
  readonly since: number;
  readonly heard: Promise<T>;
  readonly isAlive: () => boolean;
}

interface TrackerContext {
  readonly clock: Clock;
  /** Aborts when nobody listens any more. */
  readonly signal: AbortSignal;
  /** How many tasks are at work that will ask again. */
  readonly work: () => number;
}

/** Questions of one kind, by key. */
class TimeoutTracker<T> {
  readonly #watch: TrackerContext;
  readonly #isSilence: (answer: T) => boolean;
  /** Silent keys. `at`: when the key was asked, epoch ms. */
  readonly #silent = new Map<string, { readonly answer: T; readonly at: number; readonly ask: Query<T> }>();
  /** The newest question, as long as it is open. */
  readonly #open = new Map<string, PendingQuery<T>>();
  /** Until when earlier questions say nothing, since there has been an answer meanwhile. */
  readonly #answered = new Map<string, number>();

  constructor(context: TrackerContext, isSilence: (answer: T) => boolean) {
    this.#watch = context;
    this.#isSilence = isSilence;
  }

  /**
   * Asks `key`, with all the time that `ask` takes, unless it has been silent for that long within the last seconds.
   * `recalled`: the result if it is as silent as in an earlier run; for looks that only inform. Rejects as `ask` does.
   */
  async ask(key: string, ask: Query<T>, assumed?: T): Promise<T> {
    const { clock } = this.#watch;
    const now = clock.now();
    const last = this.#silent.get(key);
    const known =
      last !== undefined && Math.abs(now - last.at) <= TIMEOUT_VALID_MS
        ? last
        : assumed === undefined
          ? undefined
          : { answer: assumed };
    const before = this.#open.get(key);
    if (known !== undefined) {
      const isRecent = before !== undefined && now - before.since < QUICK_RESPONSE_MS;
      return this.#within(QUICK_RESPONSE_MS, isRecent ? before : this.#begin(key, ask), known.answer);
    }
    const first = await (before ?? this.#begin(key, ask)).heard;
    // The answer to an earlier question may have been true only then.
    return before === undefined || this.#isSilence(first) ? first : this.#begin(key, ask).heard;
  }

  /** When a silent key was last asked in full, epoch ms; undefined: never, or it has answered since. */
  askedAt(key: string): number | undefined {
    return this.#silent.get(key)?.at;
  }

  /** Asks all silent keys again that are not being asked. */
  retryAll(): void {
    for (const [key, { ask }] of this.#silent) if (!this.#open.has(key)) this.#begin(key, ask);
  }

  async #within(ms: number, { heard, isAlive }: PendingQuery<T>, known: T): Promise<T> {
    const inTime = new AbortController();
    const late = this.#watch.clock.sleep(ms, inTime.signal).then(() => (isAlive() ? heard : known));
    late.catch(() => undefined);
    try {
      return await Promise.race([heard, late]);
    } finally {
      inTime.abort(TIMER_CANCELLED);
    }
  }

  #begin(key: string, ask: Query<T>): PendingQuery<T> {
    const { clock, signal } = this.#watch;
    const since = clock.now();
    let alive = false;
    const runQuery = async (): Promise<T> => {
      try {
        const answer = await ask(signal, () => (alive = true));
        const at = Math.max(since, clock.now() - MAX_COUNTED_WAIT_MS);
        if (!this.#isSilence(answer)) {
          this.#answered.set(key, clock.now());
          this.#silent.delete(key);
        } else if (since >= (this.#answered.get(key) ?? -Infinity))
          this.#silent.set(key, { answer, at, ask });
        return answer;
      } finally {
        if (this.#open.get(key) === pendingQuery) this.#open.delete(key);
      }
    };
    const pendingQuery = { since, heard: runQuery(), isAlive: () => alive };
    this.#open.set(key, pendingQuery);
    // If nobody waits for this question any more, the next one meets the same error.
    pendingQuery.heard.then(
      () => this.#again(key, since),
      () => undefined,
    );
    return pendingQuery;
  }

  async #again(key: string, since: number): Promise<void> {
    const { clock, signal, work } = this.#watch;
    const isWanted = (): boolean => this.#silent.has(key) && !this.#open.has(key) && work() > 0;
    const pauseMs = since + MIN_RETRY_INTERVAL_MS - clock.now();
    if (pauseMs > 0 && isWanted())
      try {
        await clock.sleep(pauseMs, signal);
      } catch (error) {
        if (signal.aborted) return;
        throw error;
      }
    const silent = this.#silent.get(key);
    if (silent !== undefined && isWanted() && !signal.aborted) this.#begin(key, silent.ask);
  }
}

/** The reason with which a pause is cancelled: one object for all, since abort() without a reason makes an exception each time. */
const TIMER_CANCELLED = new Error('it was in time');

export interface TimeoutCache {
  /** By `cluster endpoint`. */
  readonly endpoints: TimeoutTracker<Awaited<ReturnType<PveReads['endpointView']>>>;
  /** By `cluster/node`: whether its API answers. */
  readonly apis: TimeoutTracker<boolean>;
  /** By address: whether it answers a ping. */
  readonly pings: TimeoutTracker<boolean | null>;
  /** By `probeKey`. */
  readonly probes: TimeoutTracker<ProbeResult>;
  /** While `work` goes on, silent keys are asked again and again. */
  during<T>(work: () => Promise<T>): Promise<T>;
  /** Gives up all open questions. */
  close(): void;
}

export function probeKey(guest: string, spec: ProbeSpec): string {
  return `${guest} ${JSON.stringify(spec)}`;
}

/** When the oldest silence in a view was last asked for, epoch ms; Infinity: the view shows none. */
export function oldestTimeoutIn({ cluster, endpoints, nodes }: ClusterView, silences: TimeoutCache): number {
  const asked = [
    ...endpoints.map(({ endpoint }) => silences.endpoints.askedAt(`${cluster} ${endpoint}`)),
    ...nodes.flatMap(({ name, ip }) => [
      silences.apis.askedAt(`${cluster}/${name}`),
      silences.pings.askedAt(ip ?? ''),
    ]),
  ];
  return Math.min(...asked.filter((at) => at !== undefined));
}

/** Creates an empty memory, which asks nothing yet. It also ends when `outer` aborts. */
export function createTimeoutCache(clock: Clock, outer: AbortSignal | undefined): TimeoutCache {
  const closed = new AbortController();
  // Every open question listens to this signal.
  setMaxListeners(0, closed.signal);
  const removeListener =
    outer === undefined ? undefined : onAbort(outer, () => closed.abort(abortReason(outer)));
  let working = 0;
  const context: TrackerContext = { clock, signal: closed.signal, work: () => working };
  const endpoints: TimeoutCache['endpoints'] = new TimeoutTracker(
    context,
    ({ ok, failure }) => !ok && failure === 'network',
  );
  const apis = new TimeoutTracker<boolean>(context, (answers) => !answers);
  const pings = new TimeoutTracker<boolean | null>(context, (answers) => answers === false);
  const probes = new TimeoutTracker<ProbeResult>(
    context,
    ({ ok, answered, unknown }) => !ok && !answered && unknown !== true,
  );
  return {
    endpoints,
    apis,
    pings,
    probes,
    async during(work) {
      working += 1;
      if (working === 1) for (const tracker of [endpoints, apis, pings, probes]) tracker.retryAll();
      try {
        return await work();
      } finally {
        working -= 1;
      }
    },
    close() {
      removeListener?.();
      closed.abort(new Error('nobody listens any more'));
    },
  };
}
