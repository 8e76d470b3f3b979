import type { Core } from '../core.ts';
import { TaskFailure } from '../tasks.ts';
import type { Worker } from '../tasks.ts';

/** Measured on virtual machines, in milliseconds. For containers, Proxmox's source has the same lock. */
const TIMES = {
  /** How long an operation waits for the lock. */
  patience: 10_000,
  /**
   * `cleanup`: from the exit of QEMU until its cleanup requests the lock. `rerun`: how long the cleanup holds the lock
   * if the VM is running again by then.
   */
  cleanup: 2_000,
  rerun: 30_000,
  look: 1_000,
} as const;

/** A lock waiter: a worker, or an API call, which has no log and cannot be stopped. */
export type Waiter = Pick<Worker, 'wait' | 'log'>;

export const CALL: Waiter = {
  log: () => undefined,
  wait: (begin) => new Promise((resolve) => void begin(resolve)),
};

/**
 * The locks on the guests' config files. Starting, stopping or changing a guest holds its lock; a shutdown holds it
 * until the guest is down or the timeout expires. They are unrelated to the `lock` key in the config.
 */
export class ConfigLocks {
  readonly #core: Core;
  readonly #fileOf: (vmid: number) => string;
  /** The held locks by node and vmid, each with its waiters in order. */
  readonly #held = new Map<string, (() => void)[]>();

  constructor(core: Core, fileOf: (vmid: number) => string) {
    this.#core = core;
    this.#fileOf = fileOf;
  }

  /** Runs `work` under the lock. Throws TaskFailure if the lock is not free within ten seconds. */
  async under<T>(waiter: Waiter, node: string, vmid: number, work: () => Promise<T>): Promise<T> {
    const key = `${node}/${vmid}`;
    if (this.#held.has(key)) {
      waiter.log('trying to acquire lock...');
      let got = false;
      await waiter.wait((resume) => {
        const giveUp = this.#core.after(TIMES.patience, () => {
          cancel();
          resume();
        });
        const cancel = this.#ask(key, () => {
          got = true;
          giveUp();
          resume();
        });
        return () => {
          giveUp();
          cancel();
        };
      });
      if (!got) throw new TaskFailure(`can't lock file '${this.#fileOf(vmid)}' - got timeout`);
      waiter.log(' OK');
    } else this.#held.set(key, []);
    try {
      return await work();
    } finally {
      this.#release(key);
    }
  }

  /**
   * Proxmox's cleanup after QEMU exits. If the VM is running again by then, the cleanup waits for the new QEMU process
   * to exit, and holds the lock for the whole wait.
   */
  cleanUp(node: string, vmid: number, runs: () => boolean): void {
    const key = `${node}/${vmid}`;
    this.#core.after(TIMES.cleanup, () => {
      this.#ask(key, () => {
        const held = this.#held.get(key);
        const release = (): void => {
          // The node may have lost power meanwhile, which drops the lock.
          if (this.#held.get(key) === held) this.#release(key);
        };
        const wait = (leftMs: number): void => {
          if (leftMs > 0 && runs()) this.#core.after(TIMES.look, () => wait(leftMs - TIMES.look));
          else release();
        };
        wait(TIMES.rerun);
      });
    });
  }

  /** Power loss: drops all the node's locks and waiters. */
  nodeLost(node: string): void {
    for (const key of this.#held.keys()) if (key.startsWith(`${node}/`)) this.#held.delete(key);
  }

  /** Calls `granted` once the caller has the lock. The returned function withdraws the request. */
  #ask(key: string, granted: () => void): () => void {
    const waiting = this.#held.get(key);
    if (waiting === undefined) {
      this.#held.set(key, []);
      granted();
      return () => undefined;
    }
    waiting.push(granted);
    return () => {
      const at = waiting.indexOf(granted);
      if (at >= 0) waiting.splice(at, 1);
    };
  }

  #release(key: string): void {
    const next = this.#held.get(key)?.shift();
    if (next === undefined) this.#held.delete(key);
    else next();
  }
}
