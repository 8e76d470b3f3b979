import { parseConfig } from '../guests/config.ts';
import { configPath, parseConfigPath } from '../guests/kind.ts';
import type { World } from '../world.ts';
import type { HaFiles } from './ha.ts';
import { connected, type NodeState } from './node-state.ts';

/** Measured (docs/dev/proxmox.md, “Outdated config database”), in milliseconds. */
const TIMES = {
  /** From a node joining corosync, which may establish quorum, until the databases are compared. */
  sync: 1_900,
  /** How often a node with quorum writes its LRM's status. Most of a database's writes are these. */
  status: 5_000,
  /** pmxcfs does not sync its database, so a write can take this long to reach the disk. */
  writeback: 32_000,
} as const;

/** The database of a node that is not in sync with the others. */
interface Database {
  readonly files: ReadonlyMap<string, string>;
  readonly ha: HaFiles;
  /** The total number of writes. */
  readonly version: number;
  /** The serial numbers of its changes to configs and HA entries, oldest first. */
  readonly changes: readonly number[];
}

/** The live database from a moment on, and how many nodes then write their status to it. */
interface Moment {
  readonly at: number;
  readonly database: Database;
  readonly writers: number;
}

/**
 * Each node's copy of /etc/pve: guest configs and HA files. Nodes that are in sync share the live database, `world.cfs`
 * and `world.ha`. A node that leaves keeps a snapshot. When it rejoins, the database with more writes replaces the
 * other entirely. A node that loses power keeps only what has reached its disk.
 */
export class Databases {
  /** Guests whose configs were lost in a power cut, or when their database was replaced. */
  readonly lost: { readonly node: string; readonly vmid: number }[] = [];
  /** The nodes whose own database has become the live one, in order. */
  readonly winners: string[] = [];
  /** The power cuts of nodes that were in sync, in order. Each has lost the unsynced writes of its last `lostMs`. */
  readonly cuts: { readonly node: string; readonly at: number; readonly lostMs: number }[] = [];
  readonly #world: World;
  /** Oldest first. Only the first is older than the writeback time. */
  readonly #history: Moment[] = [];
  /** What each node has last synced to its disk. */
  readonly #flushed = new Map<string, Moment>();
  readonly #own = new Map<string, Database>();
  readonly #syncing = new Set<string>();
  #version = 0;
  #changes: number[] = [];
  #serial = 0;
  /** How many nodes have been writing their status to the live database, and since when. */
  #writers = { count: 0, since: 0 };

  constructor(world: World) {
    this.#world = world;
  }

  /** Counts a change to the live database. */
  written(): void {
    this.#version += 1;
    this.#serial += 1;
    this.#changes.push(this.#serial);
    this.#remember();
  }

  /** An fsync of the node's database file. */
  flush(node: string): void {
    if (this.isInSync(node)) this.#flushed.set(node, this.#now());
  }

  /** Reduces a node's database to what has reached its disk. */
  powerCut(node: string): void {
    const { core, nodes } = this.#world;
    if (!this.isInSync(node)) return;
    const durable = this.#durable(node);
    const isLast = nodes.all().every(({ power }) => power === 'off');
    if (isLast && durable.changes.at(-1) !== this.#changes.at(-1)) {
      core.event(`/etc/pve: ${node} loses its last changes`);
      const gone = [...this.#world.cfs.dump().keys()].filter((path) => !durable.files.has(path));
      this.lost.push(...gone.flatMap((path) => parseConfigPath(path) ?? []));
    }
    this.cuts.push({ node, at: core.now(), lostMs: TIMES.writeback });
    if (!nodes.standalone) return void this.#own.set(node, durable);
    this.#load(durable);
    this.flush(node);
  }

  isInSync(node: string): boolean {
    return !this.#own.has(node);
  }

  /** Returns a file from the node's own database, or null if it is not there. */
  fileOn(node: string, path: string): string | null {
    const own = this.#own.get(node);
    return own === undefined ? this.#world.cfs.file(path) : (own.files.get(path) ?? null);
  }

  /** The guests that are missing from the live database and exist only in an offline node's database. */
  unseen(): { readonly node: string; readonly vmid: number }[] {
    return this.#ahead().flatMap((database) => this.#onlyIn(database.files));
  }

  /** Whether the live database lacks a change that blocks the guest's autostart. */
  missedBlock(node: string, vmid: number): boolean {
    const path = configPath(this.#world.guests.kindOf(vmid), node, vmid);
    return this.#ahead().some(
      ({ files, ha }) =>
        parseConfig(files.get(path) ?? '').values.get('onboot') !== '1' ||
        ha.resources.some((resource) => resource.vmid === vmid && resource.state !== 'ignored'),
    );
  }

  /** Tracks nodes that leave and join. Call it after every change. */
  update(): void {
    const { core, nodes } = this.#world;
    if (this.#history.length === 0) this.#remember();
    if (nodes.standalone) return;
    this.#countStatusWrites();
    for (const node of nodes.all())
      if (!this.#takesPart(node) && !this.#own.has(node.name)) this.#own.set(node.name, this.#live());
    for (const node of nodes.all()) {
      if (!this.#takesPart(node) || !this.#own.has(node.name) || this.#syncing.has(node.name)) continue;
      if (this.#inSync().length === 0) this.#sync(node);
      else {
        this.#syncing.add(node.name);
        core.after(TIMES.sync, () => {
          this.#syncing.delete(node.name);
          if (this.#takesPart(node)) this.#sync(node);
          core.changed();
        });
      }
    }
    this.#writers.count = this.#inSync().filter(({ name }) => nodes.quorate(name)).length;
    if (this.#writers.count !== this.#history.at(-1)?.writers) this.#remember();
  }

  #now(): Moment {
    this.#countStatusWrites();
    return { at: this.#world.core.now(), database: this.#live(), writers: this.#writers.count };
  }

  #remember(): void {
    this.#history.push(this.#now());
    this.#history.splice(0, Math.max(0, this.#history.findLastIndex(this.#isOnDisk)));
  }

  readonly #isOnDisk = ({ at }: Moment): boolean => this.#world.core.since(at) >= TIMES.writeback;

  /** The live database as far as it has reached the node's disk. */
  #durable(node: string): Database {
    const flushed = this.#flushed.get(node);
    if (flushed !== undefined && !this.#isOnDisk(flushed)) return flushed.database;
    const { at, database, writers } =
      this.#history.findLast(this.#isOnDisk) ?? this.#history[0] ?? this.#now();
    const statusWrites = (writers * (this.#world.core.since(at) - TIMES.writeback)) / TIMES.status;
    return { ...database, version: database.version + Math.max(0, statusWrites) };
  }

  /** Whether a node uses the live database: as a cluster member, or because it has quorum alone. */
  #takesPart(node: NodeState): boolean {
    return node.member ? connected(node) : node.corosync && this.#world.nodes.quorate(node.name);
  }

  #inSync(): NodeState[] {
    return this.#world.nodes.all().filter(({ name }) => !this.#own.has(name));
  }

  #countStatusWrites(): void {
    const { core } = this.#world;
    this.#version += (this.#writers.count * core.since(this.#writers.since)) / TIMES.status;
    this.#writers.since = core.now();
  }

  /**
   * Compares a node's database with the live one. If no other node is in sync, the node's database becomes the live
   * one.
   */
  #sync({ name }: NodeState): void {
    const own = this.#own.get(name);
    if (own === undefined) return;
    this.#countStatusWrites();
    const alone = this.#inSync().length === 0;
    this.#own.delete(name);
    const before = this.#live();
    const wins = alone || own.version > before.version;
    if (wins) {
      this.#load(own);
      this.winners.push(name);
    }
    this.flush(name);
    const loser = wins ? before : own;
    if (alone || !this.#isAhead(loser)) return;
    this.lost.push(...this.#onlyIn(loser.files));
    this.#world.core.event(
      `/etc/pve: the databases had diverged, and that of ${name} ${wins ? 'replaces the other' : 'is replaced'}`,
    );
  }

  #live(): Database {
    const { cfs, ha } = this.#world;
    return { files: cfs.dump(), ha: ha.dump(), version: this.#version, changes: [...this.#changes] };
  }

  #load({ files, ha, version, changes }: Database): void {
    this.#version = version;
    if (changes.at(-1) !== this.#changes.at(-1)) {
      this.#changes = [...changes];
      this.#world.cfs.load(files);
      this.#world.ha.load(ha);
    }
    this.#remember();
  }

  /** Whether a database has changes that the live one lacks. */
  #isAhead({ changes }: Database): boolean {
    return changes.at(-1) !== this.#changes[changes.length - 1];
  }

  #ahead(): Database[] {
    return [...this.#own.values()].filter((database) => this.#isAhead(database));
  }

  #onlyIn(files: Database['files']): { readonly node: string; readonly vmid: number }[] {
    return [...files.keys()]
      .filter((path) => this.#world.cfs.file(path) === null)
      .flatMap((path) => parseConfigPath(path) ?? []);
  }
}
