/** Mounts that block or delay access, and the API workers that wait for them (docs/dev/proxmox.md, “Hung storages”). */

import type { Core } from '../core.ts';

/** `max_workers` of pveproxy and of pvedaemon. */
export const API_WORKERS = 3;

/** Stands for whatever blocks one container's monitor process, which its status waits for. */
export function mountOfContainer(vmid: number): string {
  return `of CT ${vmid}`;
}

interface Hang {
  readonly storages: Set<string>;
  readonly since: number;
  readonly waiting: { readonly since: number; readonly resume: () => void }[];
}

export class HungMounts {
  readonly #core: Core;
  readonly #byNode = new Map<string, Hang>();
  /** The nodes of the workers that wait for a slow share. */
  readonly #delayed: string[] = [];
  /** By storage: how long a listing of its backups takes, and the test of its connection. The statistics continue. */
  readonly delays = new Map<string, { readonly listingMs?: number; readonly statusMs?: number }>();
  /** By node: when its pvestatd crashed. systemd does not restart it. */
  readonly statdCrashedAt = new Map<string, number>();
  fewestFreeWorkers = API_WORKERS;

  constructor(core: Core) {
    this.#core = core;
  }

  /** A storage that the world lacks stands for one without guests or backups, such as a media share. */
  hang(storage: string, node: string): void {
    const hang: Hang = this.#byNode.get(node) ?? {
      storages: new Set(),
      since: this.#core.now(),
      waiting: [],
    };
    hang.storages.add(storage);
    this.#byNode.set(node, hang);
    this.#core.event(`storage ${storage}: hangs on ${node}`);
  }

  release(node: string): void {
    for (const { resume } of this.#byNode.get(node)?.waiting ?? []) resume();
    if (this.#byNode.delete(node)) this.#core.event(`node ${node}: its mounts respond again`);
  }

  /** The node has lost power, so its waiting requests are never carried out. */
  forget(node: string): void {
    this.#byNode.delete(node);
    this.statdCrashedAt.delete(node);
  }

  /** For how long the node's pvestatd has been blocked or dead; null: it is not. */
  stalledMs(node: string): number | null {
    const since = this.statdCrashedAt.get(node) ?? this.#byNode.get(node)?.since;
    return since === undefined ? null : this.#core.since(since);
  }

  freeWorkers(node: string): number {
    const delayed = this.#delayed.filter((each) => each === node).length;
    return Math.max(API_WORKERS - delayed - (this.#byNode.get(node)?.waiting.length ?? 0), 0);
  }

  /** A blocked worker cannot reap its tasks. The lab assumes that it has started all that were running then. */
  isUnreaped(task: {
    readonly node: string;
    readonly starttime: number;
    readonly endtime: number | null;
  }): boolean {
    const waiting = this.#byNode.get(task.node)?.waiting ?? [];
    return waiting.some(
      ({ since }) => task.starttime <= since / 1000 && since / 1000 < (task.endtime ?? Infinity),
    );
  }

  blocks(node: string, storages: readonly string[] | 'all'): boolean {
    const hung = this.#byNode.get(node)?.storages;
    return hung !== undefined && (storages === 'all' || storages.some((id) => hung.has(id)));
  }

  /** Occupies a worker, even after the client has gone: for `ms`, or until the node's mounts are released. */
  async occupyWorker(node: string, ms?: number): Promise<void> {
    this.fewestFreeWorkers = Math.min(this.fewestFreeWorkers, this.freeWorkers(node) - 1);
    if (ms === undefined)
      return new Promise((resume) =>
        this.#byNode.get(node)?.waiting.push({ since: this.#core.now(), resume }),
      );
    this.#delayed.push(node);
    await this.#core.sleep(ms);
    this.#delayed.splice(this.#delayed.indexOf(node), 1);
  }
}
