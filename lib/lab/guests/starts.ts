import type { Disk } from '../storage/storage.ts';
import { isSubvolume } from '../storage/types.ts';
import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { parseConfig, parseProperties } from './config.ts';

/** Measured on a real cluster, in milliseconds. */
const TIMES = {
  start: 1_500,
  /** The multiple-mount protection of an ext4 volume that was not unmounted. */
  uncleanMount: 43_000,
} as const;

interface Start {
  readonly node: string;
  readonly vmid: number;
  readonly since: number;
  readonly takesMs: number;
}

/** Tracks the containers that are starting. */
export class Starts {
  readonly #world: World;
  readonly #starting = new Set<Start>();
  /** The volumes that were mounted when their node lost power. */
  readonly #unclean = new WeakSet<Disk>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Waits for the duration of a start. Meanwhile the node cannot report whether that container is running. */
  async pass(worker: Worker, node: string, vmid: number): Promise<void> {
    const unclean = this.#ext4Volumes(node, vmid).filter((disk) => this.#unclean.has(disk));
    const takesMs = this.takesMs() + unclean.length * TIMES.uncleanMount;
    const start = { node, vmid, since: this.#world.core.now(), takesMs };
    this.#starting.add(start);
    try {
      await worker.sleep(takesMs);
    } finally {
      this.#starting.delete(start);
    }
    this.mounted(node, vmid);
  }

  /** Only the first mount after a power cut is slow. */
  mounted(node: string, vmid: number): void {
    for (const disk of this.#ext4Volumes(node, vmid)) this.#unclean.delete(disk);
  }

  /** How long a guest takes to start. */
  takesMs(): number {
    const { startSeconds } = this.#world.spec;
    return startSeconds === undefined ? TIMES.start : startSeconds * 1000;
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
      const leftMs = Math.max(0, ...starting.map(({ since, takesMs }) => takesMs - core.since(since)));
      if (leftMs === 0) return;
      await core.sleep(leftMs);
    }
  }

  /** Call it while the node's containers still count as running. */
  powerCut(node: string): void {
    for (const copy of this.#world.guests.copies())
      if (copy.node === node) for (const disk of this.#ext4Volumes(node, copy.vmid)) this.#unclean.add(disk);
  }

  nodeLost(node: string): void {
    for (const start of this.#starting) if (start.node === node) this.#starting.delete(start);
  }

  #ext4Volumes(node: string, vmid: number): Disk[] {
    const { cfs, storages } = this.#world;
    return [...parseConfig(cfs.read(node, vmid, 'lxc') ?? '').values]
      .filter(([key]) => /^(rootfs|mp\d+)$/.test(key))
      .map(([, value]) => parseProperties(value).get('') ?? '')
      .flatMap((volid) => (isSubvolume(volid) ? [] : (storages.disk(volid, node) ?? [])));
  }
}
