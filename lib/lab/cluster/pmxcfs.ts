import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { configPath, KINDS, parseConfigPath, type Kind } from '../guests/kind.ts';

interface GuestPlace {
  readonly vmid: number;
  readonly node: string;
}

/**
 * The cluster file system with the guest configs: `nodes/NODE/lxc/ID.conf`, `nodes/NODE/qemu-server/ID.conf`. When it
 * is backed by a directory, files are reread on every access, so moving one manually has the same effect as on a real
 * cluster. Each vmid exists at most once, whatever its kind.
 */
export class Pmxcfs {
  /** Called after each write. */
  onWrite: () => void = () => undefined;
  readonly #nodes: readonly string[];
  readonly #dir: string | undefined;
  readonly #memory = new Map<string, string>();
  /** The results of `files` and `all` in memory, until a file is created or deleted. Every list of guests needs them. */
  readonly #listings = new Map<string, readonly string[]>();
  #guests: readonly GuestPlace[] | undefined;
  readonly #gaps = new Map<number, { left: number; readonly onTaken: (() => void) | undefined }>();

  constructor(nodes: readonly string[], dir?: string) {
    this.#nodes = nodes;
    this.#dir = dir;
    if (dir !== undefined)
      for (const node of nodes)
        for (const { folder } of Object.values(KINDS))
          mkdirSync(join(dir, 'nodes', node, folder), { recursive: true });
  }

  /** Returns a config, or null. `kind`: only if the guest is of that kind. */
  read(node: string, vmid: number, kind?: Kind): string | null {
    if (kind === undefined) return this.read(node, vmid, 'lxc') ?? this.read(node, vmid, 'qemu');
    return this.file(configPath(kind, node, vmid));
  }

  /** The kind of a guest, on whichever node its config is; null: there is no such guest. */
  kindOf(vmid: number): Kind | null {
    const has = (kind: Kind): boolean => this.#nodes.some((node) => this.read(node, vmid, kind) !== null);
    return has('lxc') ? 'lxc' : has('qemu') ? 'qemu' : null;
  }

  /**
   * Writes a config. Throws if the vmid exists on another node, where pmxcfs returns EEXIST. A new guest is a container
   * unless `kind` is given.
   */
  write(node: string, vmid: number, text: string, kind = this.kindOf(vmid) ?? 'lxc'): void {
    const owner = this.find(vmid);
    if (owner !== null && owner !== node) throw new Error(`EEXIST: ${vmid}.conf exists on node '${owner}'`);
    this.#put(configPath(kind, node, vmid), text);
    this.onWrite();
  }

  /** The next `answers` of the API lack the guest, as while a config that a process has open is replaced. */
  openGap(vmid: number, answers: number, onTaken?: () => void): void {
    this.#gaps.set(vmid, { left: answers, onTaken });
  }

  /** Whether this answer falls into such a gap. */
  takeGap(vmid: number): boolean {
    const gap = this.#gaps.get(vmid);
    if (gap === undefined || gap.left === 0) return false;
    gap.left -= 1;
    gap.onTaken?.();
    return true;
  }

  remove(node: string, vmid: number): void {
    this.#delete(configPath(this.kindOf(vmid) ?? 'lxc', node, vmid));
    this.onWrite();
  }

  move(vmid: number, from: string, to: string): void {
    const text = this.read(from, vmid);
    const kind = this.kindOf(vmid);
    if (text === null || kind === null) return;
    this.remove(from, vmid);
    this.write(to, vmid, text, kind);
  }

  /** Any file, by its path below /etc/pve; null: it doesn't exist. */
  file(path: string): string | null {
    if (this.#dir === undefined) return this.#memory.get(path) ?? null;
    const file = join(this.#dir, path);
    return existsSync(file) ? readFileSync(file, 'utf8') : null;
  }

  /** The paths of all files in a directory. */
  files(folder: string): readonly string[] {
    if (this.#dir === undefined) {
      const paths =
        this.#listings.get(folder) ??
        [...this.#memory.keys()].filter((path) => path.startsWith(`${folder}/`)).toSorted();
      this.#listings.set(folder, paths);
      return paths;
    }
    const directory = join(this.#dir, folder);
    return existsSync(directory)
      ? readdirSync(directory)
          .toSorted()
          .map((name) => `${folder}/${name}`)
      : [];
  }

  /** Moves a file, creating directories as needed. Throws EEXIST if the vmid would then have two configs. */
  rename(from: string, to: string): void {
    const text = this.file(from);
    if (text === null) throw new Error(`ENOENT: there is no ${from}`);
    const config = parseConfigPath(to);
    const owner = config === null || from.startsWith('nodes/') ? null : this.find(config.vmid);
    if (owner !== null) throw new Error(`EEXIST: ${config?.vmid ?? ''}.conf exists on node '${owner}'`);
    this.#delete(from);
    this.#put(to, text);
    this.onWrite();
  }

  /** The text of every config, including those that were moved aside, by path. */
  dump(): Map<string, string> {
    const ofNodes = this.#nodes.flatMap((node) =>
      Object.values(KINDS).map(({ folder }) => `nodes/${node}/${folder}`),
    );
    const paths = [...ofNodes, 'proxwarden/retired'].flatMap((folder) => this.files(folder));
    return new Map(paths.map((path) => [path, this.file(path) ?? '']));
  }

  /** Replaces all configs with those of a dump. */
  load(files: ReadonlyMap<string, string>): void {
    for (const path of this.dump().keys()) if (!files.has(path)) this.#delete(path);
    for (const [path, text] of files) this.#put(path, text);
  }

  /**
   * Writes the part of `.members` that scripts read, if the files are backed by a directory. null: there is no cluster.
   */
  setQuorate(quorate: boolean | null): void {
    if (this.#dir === undefined) return;
    const cluster = `,\n"cluster": { "name": "lab", "version": 3, "nodes": ${this.#nodes.length}, "quorate": ${Number(quorate)} },\n"nodelist": {\n  }`;
    writeFileSync(
      join(this.#dir, '.members'),
      `{\n"nodename": "lab",\n"version": 6${quorate === null ? '' : cluster}\n}\n`,
    );
  }

  /** The node whose directory contains the vmid's config, or null. */
  find(vmid: number): string | null {
    return this.#nodes.find((node) => this.read(node, vmid) !== null) ?? null;
  }

  /** The vmids of a node, ascending. */
  list(node: string, kind?: Kind): number[] {
    const kinds: readonly Kind[] = kind === undefined ? ['lxc', 'qemu'] : [kind];
    return kinds
      .flatMap((guestKind) => this.files(`nodes/${node}/${KINDS[guestKind].folder}`))
      .flatMap((path) => parseConfigPath(path)?.vmid ?? [])
      .toSorted((x, y) => x - y);
  }

  all(): readonly GuestPlace[] {
    if (this.#dir !== undefined) this.#guests = undefined;
    return (this.#guests ??= this.#nodes.flatMap((node) => this.list(node).map((vmid) => ({ vmid, node }))));
  }

  #put(path: string, text: string): void {
    if (!this.#memory.has(path)) this.#forgetListings();
    if (this.#dir === undefined) return void this.#memory.set(path, text);
    const file = join(this.#dir, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(`${file}.tmp`, text);
    renameSync(`${file}.tmp`, file);
  }

  #forgetListings(): void {
    this.#listings.clear();
    this.#guests = undefined;
  }

  #delete(path: string): void {
    this.#forgetListings();
    if (this.#dir === undefined) this.#memory.delete(path);
    else rmSync(join(this.#dir, path), { force: true });
  }
}
