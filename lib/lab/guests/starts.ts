import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';

/** Measured on the genuine cluster, in milliseconds. */
const START_MS = 1_500;

/** Containers that are just starting. */
export class Starts {
  readonly #world: Pick<World, 'core' | 'spec'>;
  readonly #starting = new Set<{ readonly node: string; readonly vmid: number; readonly since: number }>();

  constructor(world: Pick<World, 'core' | 'spec'>) {
    this.#world = world;
  }

  /** Waits as long as a start takes. Meanwhile the node can't say whether that container is running. */
  async pass(worker: Worker, node: string, vmid: number): Promise<void> {
    const starting = { node, vmid, since: this.#world.core.now() };
    this.#starting.add(starting);
    try {
      await worker.sleep(this.takesMs());
    } finally {
      this.#starting.delete(starting);
    }
  }

  /** How long a guest takes to start. */
  takesMs(): number {
    const { startSeconds } = this.#world.spec;
    return startSeconds === undefined ? START_MS : startSeconds * 1000;
  }

  /**
   * Resolves when the node can say whether that container, or each of its containers, is running: not while one of them is
   * starting (PROXMOX.md, “Power”).
   */
  async settled(node: string, vmid?: number): Promise<void> {
    const { core } = this.#world;
    for (;;) {
      const starting = [...this.#starting].filter(
        (start) => start.node === node && (vmid === undefined || start.vmid === vmid),
      );
      const leftMs = Math.max(0, ...starting.map(({ since }) => this.takesMs() - core.since(since)));
      if (leftMs === 0) return;
      await core.sleep(leftMs);
    }
  }

  nodeLost(node: string): void {
    for (const start of this.#starting) if (start.node === node) this.#starting.delete(start);
  }
}
