import type { Clock } from '../util/clock.ts';
import type { LabEvent } from './types.ts';

/**
 * The clock, random source and event log of the whole lab. All delays go through this class, so that `speed` scales
 * them and `close` stops every timer.
 */
export class Core {
  readonly clock: Clock;
  readonly randomHex: (bytes: number) => string;
  readonly events: LabEvent[] = [];
  readonly #speed: number;
  readonly #timers = new Set<AbortController>();
  readonly #listeners: (() => void)[] = [];
  #closed = false;

  constructor(options: { clock: Clock; speed: number; randomHex: (bytes: number) => string }) {
    this.clock = options.clock;
    this.#speed = options.speed;
    this.randomHex = options.randomHex;
  }

  now(): number {
    return this.clock.now();
  }

  /** Seconds since the epoch, the unit of Proxmox timestamps. */
  seconds(): number {
    return Math.floor(this.now() / 1000);
  }

  /** How many simulated milliseconds have passed since `at`. */
  since(at: number): number {
    return (this.now() - at) * this.#speed;
  }

  /** Calls `work` after `ms` simulated milliseconds. The returned function cancels it. */
  after(ms: number, work: () => void): () => void {
    if (this.#closed) return () => undefined;
    const timer = new AbortController();
    this.#timers.add(timer);
    this.clock.sleep(ms / this.#speed, timer.signal).then(
      () => (this.#timers.delete(timer) ? work() : undefined),
      () => undefined, // cancelled
    );
    return () => {
      if (this.#timers.delete(timer)) timer.abort();
    };
  }

  /** Resolves after `ms` simulated milliseconds, but never once the lab is closed. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.after(ms, resolve);
    });
  }

  event(text: string): void {
    this.events.push({ at: this.now(), text });
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** A MAC address in Proxmox's own range. */
  newMac(): string {
    const digits = this.randomHex(3).toUpperCase();
    return `BC:24:11:${digits.slice(0, 2)}:${digits.slice(2, 4)}:${digits.slice(4, 6)}`;
  }

  newUuid(): string {
    return this.randomHex(16).replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
  }

  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) timer.abort();
    this.#timers.clear();
  }
}
