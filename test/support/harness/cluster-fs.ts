/**
 * Simulates /etc/pve on the nodes of a lab: real files in a temporary directory, with the measured behavior of pmxcfs
 * (docs/dev/proxmox.md, “State in /etc/pve”). The nodes of a quorum share one tree. A node that has lost quorum still sees the
 * files of that moment, but all its writes fail until it regains quorum. If the lab lets its database win, so do its files.
 * A node that loses power also loses its last writes, unless a program has synced the database.
 */

import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from '../../../lib/lab/lab.ts';
import { arm } from './armed.ts';
import { UnsyncedWrites } from './unsynced-writes.ts';

const ROOT = '/etc/pve';
const LOCAL = '/var/lib/proxwarden';
const CONFIG = '/etc/proxwarden';
const LOCKS = 'priv/lock/';
const EXPIRY_MS = 120_000;
/** How long a change of membership blocks all writes. */
const MEMBERSHIP_MS = 8_000;
export const FILE_MAX_BYTES = 1_048_576;

/** The parts of the lab that show the cluster's state. */
export type Membership = Pick<Lab, 'clusterWrite' | 'clusterView' | 'nodeStatus'> &
  Partial<Pick<Lab, 'databases'>> & { readonly addresses?: ReadonlyMap<string, string> };

/** The line of a mount in /proc/self/mountinfo; `fs`: `nfs4 rw,nocto`. */
export function mountLine(point: string, fs: string): string {
  const [type = '', options = 'rw'] = fs.split(' ');
  return `60 22 0:49 / ${point} rw,relatime shared:1 - ${type} source ${options}\n`;
}

/** The mount of Proxmox VE. */
export const CLUSTER_MOUNT = mountLine(ROOT, 'fuse rw,user_id=0,group_id=0');

/** The machine that a program runs on: its node and its files. */
export interface Machine {
  readonly node: string;
  readonly fs: ClusterFs;
}

/** The program that makes a system call: its clock, and a way to block it. */
export interface Caller {
  now(): number;
  /** Stops the program until this time (epoch ms). */
  block(until: number): void;
}

/** An error as Node throws it. */
export function systemError(code: string, syscall: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${syscall} '${path}'`), { code, syscall, path });
}

export class ClusterFs {
  /** The nodes on which pmxcfs is stopped, so that /etc/pve is empty. */
  readonly stopped = new Set<string>();
  /**
   * If set, some process has every file open, so a rename first moves its target away. This is called in the gap, and
   * may throw to cut the power there.
   */
  duringRename: ((node: string, path: string) => void) | null = null;
  #wins = 0;
  #cuts = 0;
  #unsynced = new UnsyncedWrites();
  readonly #memberFacts = new Map<string, string>();
  readonly #apart = new Set<string>();
  /** The nodes that have a tree of their own. */
  readonly #kept = new Set<string>();
  readonly #folder: string;
  readonly #lab: Membership;
  /** When each lock was created or renewed, by the name of its directory. */
  readonly #locks = new Map<string, number>();
  /** How long the next call of this name takes on each node. */
  readonly #slow = new Map<
    string,
    { readonly syscall: string; readonly ms: number; readonly fire: () => void }
  >();
  /** Nodes that only corosync can't reach, and since when. Their APIs answer as usual. */
  readonly #parted = new Map<string, number>();

  constructor(folder: string, lab: Membership) {
    this.#folder = folder;
    this.#lab = lab;
    mkdirSync(join(this.#shared, 'priv'), { recursive: true });
    for (const { name } of lab.nodeStatus()) mkdirSync(join(folder, name, 'var'), { recursive: true });
  }

  get #shared(): string {
    return `${this.#folder}/pve`;
  }

  /**
   * Updates the nodes' views. Call it when membership may have changed: a node that loses quorum keeps its present view, and
   * one that is back sees the others' files.
   */
  settle(): void {
    const { databases } = this.#lab;
    const winner = databases?.winners.slice(this.#wins).at(-1);
    this.#wins = databases?.winners.length ?? 0;
    if (winner !== undefined) {
      rmSync(this.#shared, { recursive: true });
      cpSync(join(this.#folder, winner, 'pve'), this.#shared, { recursive: true, preserveTimestamps: true });
    }
    for (const { name } of this.#lab.nodeStatus()) {
      const kept = join(this.#folder, name, 'pve');
      const { quorate } = this.#view(name);
      const isSplit = this.#isSplit(name);
      if (isSplit || databases?.isInSync(name) === false) this.#apart.add(name);
      else if (this.#apart.delete(name) || winner !== undefined || quorate) {
        if (this.#kept.delete(name)) rmSync(kept, { recursive: true });
      }
      if ((isSplit || !quorate) && !this.#kept.has(name)) {
        cpSync(this.#shared, kept, { recursive: true, preserveTimestamps: true });
        this.#kept.add(name);
      }
    }
    for (const { node, at, lostMs } of databases?.cuts.slice(this.#cuts) ?? [])
      this.#unsynced.undo(node, join(this.#folder, node, 'pve'), at - lostMs);
    this.#cuts = databases?.cuts.length ?? 0;
  }

  /** Frees memory, since Node.js keeps the stage of an ended test. */
  close(): void {
    this.#unsynced = new UnsyncedWrites();
  }

  /** An fsync of the node's database. */
  flush(node: string): void {
    this.#unsynced.forget(node);
    this.#lab.databases?.flush(node);
  }

  /** Call it before `path` changes, so that a power cut can undo the change. */
  beforeChange(node: string, caller: Caller, path: string): void {
    const change = { at: caller.now(), path: path.slice(ROOT.length), real: this.real(node, path) ?? path };
    this.#unsynced.add(this.#view(node).online, change);
  }

  /** Whether the node has quorum apart from the first node that has it. It writes to a tree that is lost when they rejoin. */
  #isSplit(node: string): boolean {
    const [first = node, ...others] = this.#lab
      .nodeStatus()
      .flatMap(({ name, quorate }) => (quorate ? [name] : []));
    const sees = (viewer: string, name: string): boolean => this.#lab.clusterView(viewer).online.has(name);
    return others.includes(node) && !sees(node, first) && !sees(first, node);
  }

  /** Delays the next call of that name on a node. */
  slowDown(node: string, syscall: string, ms: number): void {
    this.#slow.set(node, { syscall, ms, fire: arm(`a slow ${syscall} on ${node}`) });
  }

  /** Cuts corosync's dedicated network to a node at this time, or restores it (null). */
  part(node: string, at: number | null): void {
    if (at === null) this.#parted.delete(node);
    else this.#parted.set(node, at);
    this.settle();
  }

  /** The real path of `path` on `node`; null: it is on no simulated file system. */
  real(node: string, path: string): string | null {
    if (path === LOCAL || path.startsWith(`${LOCAL}/`))
      return join(this.#folder, node, 'var', path.slice(LOCAL.length));
    if (path === CONFIG || path.startsWith(`${CONFIG}/`))
      return join(this.#folder, node, 'etc', path.slice(CONFIG.length));
    if (!this.holds(path)) return null;
    if (this.stopped.has(node)) return join(this.#folder, node, 'unmounted', path.slice(ROOT.length));
    if (path === `${ROOT}/.members`) return this.#members(node);
    return `${this.#kept.has(node) ? `${this.#folder}/${node}/pve` : this.#shared}${path.slice(ROOT.length)}`;
  }

  holds(path: string): boolean {
    return path === ROOT || path.startsWith(`${ROOT}/`);
  }

  /** Called before every write: delays the program, and throws without quorum. */
  admit(node: string, caller: Caller, syscall: string, path: string): void {
    const { heldUntil, quorate } = this.#write(node, caller.now());
    const trap = this.#slow.get(node);
    const slow = trap?.syscall === syscall ? trap.ms : 0;
    if (slow > 0) {
      trap?.fire();
      this.#slow.delete(node);
    }
    if (heldUntil !== null || slow > 0) caller.block(Math.max(heldUntil ?? 0, caller.now() + slow));
    if (!quorate) throw systemError(heldUntil === null ? 'EACCES' : 'EPERM', syscall, path);
    this.beforeChange(node, caller, path);
  }

  /** Called when a directory has been created. */
  made(path: string, caller: Caller): void {
    const lock = lockName(path);
    if (lock !== null) this.#locks.set(lock, caller.now());
  }

  /** `utime` on a lock. 0 asks to remove it, which works only after it has expired. */
  touch(node: string, path: string, mtime: number, caller: Caller): void {
    const lock = lockName(path);
    const real = this.real(node, path) ?? path;
    if (!existsSync(real)) throw systemError('ENOENT', 'utime', path);
    if (lock === null) return;
    if (mtime > 0) this.#locks.set(lock, caller.now());
    else if (caller.now() - (this.#locks.get(lock) ?? 0) <= EXPIRY_MS)
      throw systemError('EACCES', 'utime', path);
    else rmSync(real, { recursive: true });
  }

  #view(node: string): ReturnType<Membership['clusterView']> {
    const { online, quorate } = this.#lab.clusterView(node);
    if (this.#parted.has(node)) return { online: new Set([node]), quorate: false };
    return {
      online: new Set([...online].filter((one) => !this.#parted.has(one))),
      quorate: quorate && this.#lab.databases?.isInSync(node) !== false,
    };
  }

  #write(node: string, now: number): ReturnType<Membership['clusterWrite']> {
    const { heldUntil, quorate } = this.#lab.clusterWrite(node);
    const parting = Math.max(0, ...this.#parted.values()) + MEMBERSHIP_MS;
    return {
      heldUntil: parting > now ? Math.max(heldUntil ?? 0, parting) : heldUntil,
      quorate: quorate && this.#view(node).quorate,
    };
  }

  /** The node's `.members`, as recorded in 11-no-quorum-minority. */
  #members(node: string): string {
    const { online, quorate } = this.#view(node);
    const names = this.#lab.nodeStatus().map(({ name }) => name);
    // A node keeps its address when another one leaves.
    const addresses = new Map([...(this.#lab.addresses ?? [])].map(([ip, name]) => [name, ip]));
    const path = `${this.#folder}/${node}/members`;
    const facts = [quorate, names, [...online], [...addresses]].join(' ');
    // Every poll reads it many times.
    if (this.#memberFacts.get(node) === facts) return path;
    const nodelist = Object.fromEntries(
      names.map((name, index) => [
        name,
        {
          id: index + 1,
          online: Number(online.has(name)),
          ip: addresses.get(name) ?? `10.0.0.${11 + index}`,
        },
      ]),
    );
    const cluster = { name: 'home', version: 3, nodes: names.length, quorate: Number(quorate) };
    const text = JSON.stringify({ nodename: node, version: 6, cluster, nodelist }, null, 1);
    writeFileSync(path, text);
    this.#memberFacts.set(node, facts);
    return path;
  }
}

function lockName(path: string): string | null {
  const below = path.slice(ROOT.length + 1);
  return below.startsWith(LOCKS) && !below.slice(LOCKS.length).includes('/') ? below : null;
}

/** Throws if a directory is not empty, because only empty directories can be renamed. */
export function refuseFullFolder(real: string, path: string): void {
  if (statSync(real, { throwIfNoEntry: false })?.isDirectory() === true && readdirSync(real).length > 0)
    throw systemError('ENOTEMPTY', 'rename', path);
}
