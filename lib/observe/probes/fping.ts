/**
 * Pings with fping, if it is installed. Attempts that start together share a process, which pings all of their
 * addresses and reports each result immediately.
 */

import { accessSync, constants } from 'node:fs';
import { join } from 'node:path';
import { execFile } from '../../system/exec.ts';
import { plainText } from '../../util/text.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';
import { timeoutFailure, routeFailure } from './reasons.ts';

/** How long attempts are collected before they are sent. */
const BATCH_WINDOW_MS = 5;
/** The time between two packets of a process: the minimum that fping allows unprivileged users. */
const INTERVAL_MS = 1;
/**
 * A process pings all of its addresses within this fraction of the timeout. A smaller one would need more processes.
 */
const SEND_TIME_SHARE = 0.1;

/** How many pings run concurrently. Without fping the limit is much lower, since each ping is a process. */
export const FPING_SLOTS = 1_024;

const fpingPaths = new Map<string, string | undefined>();

/** The path of fping in a search path, if any. The result is cached. */
export function findFping(path: string): string | undefined {
  if (!fpingPaths.has(path)) {
    const files = path.split(':').flatMap((folder) => (folder === '' ? [] : [join(folder, 'fping')]));
    fpingPaths.set(path, files.find(isExecutable));
  }
  return fpingPaths.get(path);
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    // Whatever the reason, fping can't be used.
    return false;
  }
}

/**
 * Sends one echo request to a numeric address. Rejects with ProbeError when there is no reply. Null: fping exited
 * without any result (it may not open sockets, or is too old), so the caller must fall back to ping.
 */
export function pingWithFping(
  program: string,
  address: string,
  attempt: Attempt,
): Promise<AttemptOutcome | null> {
  return new Promise((resolve, reject) => {
    const { timeoutMs, deps, signal } = attempt;
    // The name look-up may have taken too long.
    if (signal.aborted) return reject(timeoutFailure(timeoutMs));
    const key = JSON.stringify([program, deps.path, timeoutMs, address.includes(':')]);
    let batch = pendingBatches.get(key);
    if (batch === undefined) {
      batch = new Batch(program, deps.path, timeoutMs);
      pendingBatches.set(key, batch);
      const due = batch;
      setTimeout(() => send(key, due), BATCH_WINDOW_MS);
    }
    batch.add(address, { attempt, resolve, reject });
    if (batch.isFull) send(key, batch);
  });
}

/** Batches that have not been sent yet, by the settings that their attempts share. */
const pendingBatches = new Map<string, Batch>();

function send(key: string, batch: Batch): void {
  if (pendingBatches.get(key) !== batch) return;
  pendingBatches.delete(key);
  batch.start();
}

interface Waiter {
  readonly attempt: Attempt;
  readonly resolve: (outcome: AttemptOutcome | null) => void;
  readonly reject: (error: ProbeError) => void;
}

/** An fping process, and the attempts that wait for it. */
class Batch {
  readonly #program: string;
  readonly #path: string;
  readonly #timeoutMs: number;
  /** The attempts by address. An address is pinged once, however many attempts need it. */
  readonly #askers = new Map<string, Set<Waiter>>();
  /** Aborts the process when no attempt waits for it any more. */
  #done: AbortController | undefined;

  constructor(program: string, path: string, timeoutMs: number) {
    this.#program = program;
    this.#path = path;
    this.#timeoutMs = timeoutMs;
  }

  get isFull(): boolean {
    return this.#askers.size >= Math.floor((this.#timeoutMs * SEND_TIME_SHARE) / INTERVAL_MS);
  }

  add(address: string, waiter: Waiter): void {
    const { signal } = waiter.attempt;
    const all = this.#askers.get(address);
    if (all === undefined) this.#askers.set(address, new Set([waiter]));
    else all.add(waiter);
    // The listener is never removed: the signal belongs to the attempt, and is discarded with it.
    signal.addEventListener('abort', () => this.#forget(address, waiter), { once: true });
  }

  start(): void {
    // All attempts may have been aborted meanwhile.
    if (this.#askers.size === 0) return;
    const times = ['-r', '0', '-i', String(INTERVAL_MS), '-t', String(Math.ceil(this.#timeoutMs))];
    const started = performance.now();
    this.#done = new AbortController();
    const request = {
      file: this.#program,
      args: ['-e', ...times, '--', ...this.#askers.keys()],
      env: { PATH: this.#path, LC_ALL: 'C' },
      stdin: '',
      // The attempts end the process at their deadlines.
      timeoutMs: this.#timeoutMs * 2,
      signal: this.#done.signal,
    };
    const onLine = (line: string, from: 'stdout' | 'stderr'): void =>
      from === 'stdout' ? this.#reply(line) : this.#trouble(line);
    const end = (): void => this.#end(started);
    // This rejects only when no attempt waits any more.
    execFile(request, { killAtOnce: true, onLine }).then(end, end);
  }

  /** Reads a reply: `10.0.0.1 is alive (0.087 ms)`. */
  #reply(line: string): void {
    const [, address = '', time] = /^(\S+) is alive(?:.* \(([\d.e+-]+) ms\))?/.exec(line) ?? [];
    for (const { attempt, resolve } of this.#settle(address)) {
      attempt.markAlive();
      resolve({ ok: true, latencyMs: time === undefined ? undefined : Number(time) });
    }
  }

  /**
   * Reads an error. From a router: `ICMP Host Unreachable from 10.0.0.9 for ICMP Echo sent to 10.0.0.1`; after other
   * messages (a redirect) a reply may still follow. From our own kernel: `10.0.0.1: error while sending ping: Network
   * is unreachable`.
   */
  #trouble(line: string): void {
    const [, icmp, sentTo = ''] = /(ICMP .*) from \S+ for ICMP Echo sent to (\S+)/.exec(line) ?? [];
    if (icmp !== undefined) {
      const failure = routeFailure(icmp);
      if (failure !== undefined) for (const { reject } of this.#settle(sentTo)) reject(failure);
      return;
    }
    // The message may be preceded by the address of another host that replied.
    const [, address = '', why = ''] = /([^\s\]]+): (?:error while sending ping: )?(.*)$/.exec(line) ?? [];
    const failure = routeFailure(why) ?? new ProbeError(`ping failed: ${plainText(why)}`, false, true);
    for (const { reject } of this.#settle(address)) reject(failure);
  }

  /** Ends the batch. A missing reply counts against a host only if the whole timeout has passed. */
  #end(started: number): void {
    const timedOut = performance.now() - started >= this.#timeoutMs;
    for (const address of this.#askers.keys())
      for (const { resolve, reject } of this.#settle(address))
        if (timedOut) reject(timeoutFailure(this.#timeoutMs));
        else resolve(null);
  }

  /** Removes and returns the attempts that wait for `address`. */
  #settle(address: string): Iterable<Waiter> {
    const waiters = this.#askers.get(address) ?? [];
    this.#askers.delete(address);
    if (this.#askers.size === 0) this.#done?.abort();
    return waiters;
  }

  #forget(address: string, waiter: Waiter): void {
    const all = this.#askers.get(address);
    if (all?.delete(waiter) !== true) return;
    waiter.reject(timeoutFailure(this.#timeoutMs));
    if (all.size === 0) this.#settle(address);
  }
}
