/**
 * The process that runs a command, as far as it can die or be blocked. A dead runner never gets another answer, sleeps for
 * ever, and can't write; so a scenario can kill it between any two of its actions. A runner that a system call has blocked sees
 * everything that happened meanwhile afterwards.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../../../lib/util/clock.ts';
import { arm } from './armed.ts';
import type { Machine } from './cluster-fs.ts';

/** The disk with the state. */
export class Disk {
  #full: { readonly pattern: RegExp; readonly fire: () => void } | null = null;

  /** No more files can be created whose `host:path` matches; null: there is space. */
  // oxlint-disable-next-line accessor-pairs -- only `allot` reads it
  set full(pattern: RegExp | null) {
    this.#full = pattern && { pattern, fire: arm(`disk full for ${pattern}`) };
  }

  /** Throws like a full disk when a file is created there. */
  allot(hostAndPath: string): void {
    if (this.#full?.pattern.test(hostAndPath) !== true) return;
    this.#full.fire();
    throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
  }
}

/** A run of a command line. */
export class Runner {
  readonly name: string;
  /** The process id that its operations name as their owner. It is new for every run. */
  pid: number;
  /** The command line. */
  readonly command: string;
  /** The stand-alone node that it runs on; null: another machine. */
  readonly standalone: string | null;
  /** The cluster node that it runs on; null: another machine. */
  readonly machine: Machine | null;
  /** The file with its machine's mounts; null: those of the real machine. */
  readonly mounts: string | null;
  readonly died: Promise<void>;
  dead = false;
  /** The runner dies right after this many more durable writes of state or journal; null: it doesn't. */
  writesLeft: number | null;
  writes = 0;
  /** Called before a journal is replaced, with its real path and its new text. */
  onJournal: (present: string, replacement: string) => void = () => undefined;
  /** Syncs the config database of its node; null: it is on no node, or not root. */
  syncDatabase: (() => void) | null = null;
  /** Called after each write. */
  onWrite: () => void = () => undefined;
  /** The runner dies after this many more writing API calls have been carried out, before it gets the last answer. */
  callsLeft: number | null = null;
  calls = 0;
  /** Called instead of the runner's death. */
  readonly #fate: (() => void) | null;
  readonly #fire: (() => void) | null;
  /** A system call blocks the runner until this time. */
  #blockedUntil = 0;
  readonly #clock: Clock;
  readonly #disk: Disk;
  #bury: () => void = () => undefined;

  constructor(options: {
    name: string;
    pid: number;
    command?: string;
    clock: Clock;
    machine?: Machine | null;
    standalone?: string | null;
    mounts?: string;
    writesLeft?: number | undefined;
    callsLeft?: number | undefined;
    fate?: (() => void) | undefined;
    disk?: Disk;
  }) {
    this.name = options.name;
    this.pid = options.pid;
    this.command = options.command ?? '';
    this.machine = options.machine ?? null;
    this.standalone = options.standalone ?? null;
    this.mounts = options.mounts ?? null;
    this.#clock = options.clock;
    this.writesLeft = options.writesLeft ?? null;
    this.callsLeft = options.callsLeft ?? null;
    this.#fate = options.fate ?? null;
    const point = options.writesLeft === undefined ? 'call' : 'write';
    const count = options.writesLeft ?? options.callsLeft;
    this.#fire = count === undefined ? null : arm(`an event at ${point} ${count}`);
    this.#disk = options.disk ?? new Disk();
    this.died = new Promise((resolve) => {
      this.#bury = resolve;
    });
  }

  /** The node that it runs on; null: another machine. */
  get node(): string | null {
    return this.machine?.node ?? this.standalone;
  }

  die(): void {
    this.dead = true;
    this.#bury();
  }

  /** The runner's own time, which is later than the lab's while a system call blocks it. */
  now(): number {
    return Math.max(this.#clock.now(), this.#blockedUntil);
  }

  block(until: number): void {
    this.#blockedUntil = Math.max(this.#blockedUntil, until);
  }

  get heldUp(): boolean {
    return this.#clock.now() < this.#blockedUntil;
  }

  /** Resolves when no system call blocks the runner. */
  async free(): Promise<void> {
    while (this.heldUp) await this.#clock.sleep(this.#blockedUntil - this.#clock.now());
  }

  /** Settles like `promise`, but only when nothing blocks the runner, and never once it is dead. */
  alive<T>(promise: Promise<T>): Promise<T> {
    // The promise rejects if the dead runner's request is cancelled, and has no other handler.
    if (this.dead) promise.catch(() => undefined);
    if (this.dead) return new Promise(() => undefined);
    return new Promise((resolve, reject) => {
      const then = (settle: () => void): void => {
        if (this.dead) return;
        if (!this.heldUp) settle();
        else this.free().then(() => (this.dead ? undefined : settle()), reject);
      };
      promise.then(
        (value) => then(() => resolve(value)),
        (error: unknown) => then(() => reject(error instanceof Error ? error : new Error(String(error)))),
      );
    });
  }

  /** Throws like a full disk when a file is created there. */
  allot(path: string): void {
    this.#disk.allot(`${this.name}:${path}`);
  }

  /** Called after each durable write. */
  wrote(): void {
    this.writes += 1;
    if (this.writesLeft !== null && this.writes === this.writesLeft) this.#meetFate();
  }

  /** Called after each writing API call has been carried out. */
  called(): void {
    this.calls += 1;
    if (this.callsLeft !== null && this.calls === this.callsLeft) this.#meetFate();
  }

  #meetFate(): void {
    this.#fire?.();
    if (this.#fate === null) this.die();
    else this.#fate();
  }
}

export const runners = new AsyncLocalStorage<Runner>();
