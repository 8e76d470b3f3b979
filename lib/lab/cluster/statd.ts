import { guestFigures, nodeUsage } from '../guests/view.ts';
import { majorOf } from '../release.ts';
import type { World } from '../world.ts';
import { reportOf } from './reachability.ts';

/** How often pvestatd reports its node's status to the other nodes. A report is shown for at most five minutes. */
const ROUND_MS = 10_000;
const FORGET_MS = 300_000;

interface Report {
  readonly entry: Record<string, unknown>;
  /** When the report was made. */
  readonly at: number;
}

/**
 * The guests as /cluster/resources shows them: from each node's last report, not their current state. Reports are keyed
 * by vmid, regardless of which node owns the config now. A list can therefore show a stopped copy as running, a running
 * one as stopped, and a new one as unknown.
 */
export class Statd {
  readonly #world: World;
  readonly #origin: number;
  /** The last round in which each node reported, and the guest states that it reported. */
  readonly #rounds = new Map<string, number>();
  readonly #told = new Map<string, Map<number, Report>>();
  /** The memory in bytes that each node reported in the same round as its guests. */
  readonly #memory = new Map<string, number>();
  /** The last reports of each unresponsive node. */
  readonly #frozen = new Map<string, ReadonlyMap<number, Report>>();

  constructor(world: World) {
    this.#world = world;
    this.#origin = world.core.now();
  }

  /**
   * Brings all reports up to the latest round. Call it before every change and every read: until something changes, the
   * current state is also the state at the latest round.
   */
  note(): void {
    for (const node of this.#world.nodes.all())
      if (node.power === 'on' && node.reporting && this.#rounds.get(node.name) !== this.#roundOf(node.nodeid))
        this.report(node.name);
  }

  /** Records a node's report of its guests. */
  report(name: string): void {
    const { cfs, core, nodes, storages } = this.#world;
    if (storages.hung.stalledMs(name) !== null) return;
    const { nodeid } = nodes.get(name);
    this.#rounds.set(name, this.#roundOf(nodeid));
    const reports = this.#told.get(name) ?? new Map<number, Report>();
    this.#told.set(name, reports);
    this.#memory.set(name, nodeUsage(this.#world, name).mem);
    for (const vmid of cfs.list(name))
      reports.set(vmid, { entry: statusOf(this.#world, name, vmid), at: core.now() });
  }

  /** A node has stopped responding: the other nodes keep its last report. */
  silent(name: string): void {
    this.note();
    this.#frozen.set(name, new Map(this.#told.get(name)));
  }

  /** A node has lost power, which discards all its reports. */
  lost(name: string): void {
    this.#world.storages.hung.forget(name);
    this.#told.delete(name);
    this.#memory.delete(name);
    this.#rounds.delete(name);
  }

  /** The memory that a node used at its last report. */
  memoryOf(name: string): number {
    this.note();
    return this.#memory.get(name) ?? nodeUsage(this.#world, name).mem;
  }

  /** The newest report about a guest that `viewer` has, from any node; undefined: none. */
  shown(viewer: string, vmid: number): Record<string, unknown> | undefined {
    this.note();
    const { core, nodes } = this.#world;
    let newest: Report | undefined;
    for (const { name } of nodes.all()) {
      const how = reportOf(this.#world, viewer, name);
      const report =
        how === 'none' ? undefined : (how === 'fresh' ? this.#told : this.#frozen).get(name)?.get(vmid);
      if (report !== undefined && core.since(report.at) < FORGET_MS && report.at > (newest?.at ?? -Infinity))
        newest = report;
    }
    return newest?.entry;
  }

  /** The latest round of a node. The nodes report at staggered times. */
  #roundOf(nodeid: number): number {
    return Math.floor((this.#world.core.since(this.#origin) + nodeid * 3_000) / ROUND_MS);
  }
}

function statusOf(world: World, node: string, vmid: number): Record<string, unknown> {
  const {
    cores,
    pid: _pid,
    tags: _tags,
    lock: _lock,
    template,
    maxswap: _maxswap,
    ...rest
  } = guestFigures(world, node, vmid);
  const memhost = majorOf(world) < 9 ? {} : { memhost: 0 };
  return { ...rest, ...memhost, maxcpu: cores, template: template ? 1 : 0 };
}
