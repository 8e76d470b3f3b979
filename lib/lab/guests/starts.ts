import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';

/** Measured on a real cluster, in milliseconds. */
const START_MS = 1_500;

/** Tracks the containers that are starting. */
export class Starts {
  readonly #world: Pick<World, 'core' | 'spec'>;
  readonly #starting = new Set<{ readonly node: string; readonly vmid: number; readonly since: number }>();

  constructor(world: Pick<World, 'core' | 'spec'>) {
    this.#world = world;
  }

  /** Waits for the duration of a start. Meanwhile the node cannot report whether that container is running. */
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
   * Resolves when the node can report the status of that container, or of all its containers. It cannot while one of
   * them is starting (docs/dev/proxmox.md, “Power”).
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
