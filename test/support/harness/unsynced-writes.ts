/** The writes to /etc/pve that have not reached each node's disk, with what they have replaced. */

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Longer than any write stays unsynced. */
const KEPT_MS = 60_000;

/** A file's bytes, or a directory's entries; null: nothing is there. */
type Content = Buffer | Map<string, Content> | null;

interface Write {
  readonly at: number;
  /** Below /etc/pve. */
  readonly path: string;
  readonly replaced: Content;
}

export class UnsyncedWrites {
  /** By node, oldest first. */
  readonly #writes = new Map<string, Write[]>();

  /** Call it before the write, which reaches these nodes. `real`: where the file is now. */
  add(nodes: Iterable<string>, { at, path, real }: { at: number; path: string; real: string }): void {
    const write = { at, path, replaced: read(real) };
    for (const node of nodes) {
      const recent = this.#writes.get(node) ?? [];
      recent.push(write);
      while ((recent[0]?.at ?? at) <= at - KEPT_MS) recent.shift();
      this.#writes.set(node, recent);
    }
  }

  forget(node: string): void {
    this.#writes.delete(node);
  }

  /** Undoes the writes after `since` in the node's tree. */
  undo(node: string, tree: string, since: number): void {
    for (const { at, path, replaced } of (this.#writes.get(node) ?? []).toReversed())
      if (at > since) put(join(tree, path), replaced);
    this.forget(node);
  }
}

function read(path: string): Content {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return null;
  if (!stats.isDirectory()) return readFileSync(path);
  return new Map(readdirSync(path).map((name) => [name, read(join(path, name))]));
}

function put(path: string, content: Content): void {
  rmSync(path, { recursive: true, force: true });
  if (content === null) return;
  mkdirSync(content instanceof Map ? path : dirname(path), { recursive: true, mode: 0o700 });
  if (content instanceof Map) for (const [name, inner] of content) put(join(path, name), inner);
  else writeFileSync(path, content, { mode: 0o600 });
}
