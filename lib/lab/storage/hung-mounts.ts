/** Mounts that block every access, and the API workers that wait for them (docs/dev/proxmox.md, “Hung storages”). */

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
  }

  /** For how long the node's pvestatd has been blocked; null: it is not. */
  stalledMs(node: string): number | null {
    const hang = this.#byNode.get(node);
    return hang === undefined ? null : this.#core.since(hang.since);
  }

  freeWorkers(node: string): number {
    return Math.max(API_WORKERS - (this.#byNode.get(node)?.waiting.length ?? 0), 0);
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

  /** Occupies a worker until the node's mounts are released, even after the client has gone. */
  occupyWorker(node: string): Promise<void> {
    return new Promise((resume) => this.#byNode.get(node)?.waiting.push({ since: this.#core.now(), resume }));
  }
}
