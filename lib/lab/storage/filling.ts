/**
 * A restore fills its storage gradually. A thin pool that fills up damages the other guests on it (recorded on 9.2).
 */

import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import type { Disk } from './storage.ts';

/** How long dm-thin queues writes to a full pool before it fails them. */
const QUEUED_MS = 60_000;
/** The number of steps in which a restore that may not fit checks for free space. */
const STEPS = 50;

export const NO_SPACE = 'No space left on device';
const IO_ERROR = 'Input/output error';

/** A write error as the backup server's client prints it. */
export function withErrno(error: string): string {
  return `${error} (os error ${error === NO_SPACE ? 28 : 5})`;
}

/** Writes the new disks of one restore. */
export class Filling {
  readonly #world: World;
  readonly #worker: Worker;
  readonly #disks: readonly Disk[];
  readonly #totalMs: number;
  /** The simulated milliseconds of writing completed so far, and the segment being written. */
  #doneMs = 0;
  #stretch: { readonly since: number; readonly ms: number } | null = null;

  constructor(world: World, worker: Worker, disks: readonly Disk[], seconds: number) {
    this.#world = world;
    this.#worker = worker;
    this.#disks = disks;
    this.#totalMs = seconds * 1000;
    for (const disk of disks) world.storages.filling.set(disk, () => this.#writtenMs() / this.#totalMs);
    const { node, id } = worker.task;
    const total = disks.reduce((sum, { content }) => sum + content.usedMiB * 1_048_576, 0);
    const bytes = (): number => Math.round((total * this.#writtenMs()) / this.#totalMs);
    world.storages.restores.push({ node, vmid: Number(id), at: world.core.now(), bytes });
  }

  /** Writes half of the data. Returns the error of the write that ran out of space, or null if everything fit. */
  async writeHalf(): Promise<string | null> {
    const steps = this.#mayOverflow() ? STEPS : 1;
    for (let step = 0; step < steps; step += 1) {
      await this.#write(this.#totalMs / 2 / steps, (ms) => this.#worker.sleep(ms));
      const error = this.#overflow();
      if (error === IO_ERROR) await this.#worker.tidyUp(QUEUED_MS);
      if (error !== null) return error;
    }
    return null;
  }

  /**
   * Writes what a stopped task still has in the page cache. The kernel does that even if the task is killed meanwhile.
   */
  async flush(ms: number): Promise<void> {
    const errors: (string | null)[] = [];
    this.#world.core.after(ms, () => errors.push(this.#overflow()));
    await this.#write(ms, (time) => this.#worker.tidyUp(time));
    if (errors.includes(IO_ERROR)) await this.#worker.tidyUp(QUEUED_MS);
  }

  async #write(ms: number, wait: (ms: number) => Promise<void>): Promise<void> {
    this.#stretch = { since: this.#world.core.now(), ms };
    try {
      await wait(ms);
      this.#doneMs += ms;
    } catch (error) {
      this.#doneMs = this.#writtenMs();
      throw error;
    } finally {
      this.#stretch = null;
    }
  }

  #writtenMs(): number {
    const stretch = this.#stretch;
    const more = stretch === null ? 0 : Math.min(this.#world.core.since(stretch.since), stretch.ms);
    return Math.min(this.#doneMs + more, this.#totalMs);
  }

  #mayOverflow(): boolean {
    const { node } = this.#worker.task;
    return this.#disks.some(({ storage }) => this.#world.storages.isOverfull(storage, node, 'when written'));
  }

  /**
   * The error of a write at this moment. A full thin pool queues all writes, which can't be interrupted, and then fails
   * them.
   */
  #overflow(): string | null {
    const { core, storages } = this.#world;
    const { node } = this.#worker.task;
    const id = this.#disks.find(({ storage }) => storages.isOverfull(storage, node, 'now'))?.storage;
    if (id === undefined)
      return this.#disks.some(({ storage }) => storages.isFull(storage, node)) ? NO_SPACE : null;
    core.event(`storage ${id}: ran full on ${node}`);
    if (storages.find(id)?.type !== 'lvmthin') return NO_SPACE;
    core.after(QUEUED_MS, () => {
      if (storages.isOverfull(id, node, 'now')) harmGuests(this.#world, id, node);
    });
    return IO_ERROR;
  }
}

/** A container keeps running and responding, but its file system stays read-only. A VM is paused. */
function harmGuests({ core, guests, storages }: World, storage: string, node: string): void {
  for (const copy of guests.copies()) {
    if (copy.node !== node || copy.disk?.storage !== storage || copy.state !== 'running') continue;
    storages.harmed.push({ node, storage, vmid: copy.vmid });
    if (copy.kind === 'qemu') guests.setState(node, copy.vmid, 'io-error', 'is paused by I/O errors');
    else core.event(`${node}: CT ${copy.vmid} (${copy.hostname}) has a read-only file system`);
  }
}
