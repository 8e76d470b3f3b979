/**
 * Detects split-brain from what the nodes themselves report. It uses neither ProxWarden nor the Proxmox API.
 *
 * A container counts while any of its interfaces is up and on a bridge.
 *
 * A VM counts once it has sent a frame on any interface, because its tap is also up with `link_down=1`, and during the
 * backup of a stopped VM.
 *
 * The guests of a disconnected node count as running until it loses power. Each node also keeps its own record, which
 * proves overlaps of two seconds or more.
 */

import type { Clock } from '../../lib/util/clock.ts';
import type { Kind } from './combination.ts';

/** How far the times of two nodes' reports may be apart, after their clocks' offsets are removed. */
const MARGIN_MS = 2_000;
/** A node lists its copies twice a second, and takes longer than this to restart. */
const GAP_MS = 10_000;

/** A running guest with at least one interface on the network. */
export interface Copy {
  readonly node: string;
  readonly vmid: number;
  readonly kind: Kind;
  readonly name: string;
  /** Those of all its interfaces. An original and the copies restored from it share at least one. */
  readonly macs: readonly string[];
}

/** A time in which a copy was seen to run. */
interface Run {
  readonly copy: Copy;
  readonly from: number;
  until: number;
}

interface Report {
  readonly number: number;
  /** `since`: the number of the first report that listed the copy. */
  readonly copies: readonly { readonly copy: Copy; readonly since: number }[];
}

export class Observer {
  /** Split-brain outside of `tolerate`. */
  readonly violations = new Set<string>();
  readonly #reports = new Map<string, Report>();
  readonly #disconnected = new Set<string>();
  readonly #runs: Run[] = [];
  /** The time of each node's newest report or record, and the runs in it. */
  readonly #latest = new Map<string, { readonly at: number; readonly runs: readonly Run[] }>();
  readonly #tolerated: { readonly from: number; until: number; readonly overlaps: Set<string> }[] = [];
  readonly #clock: Pick<Clock, 'now'>;
  readonly #start: number;
  #overlaps = this.violations;
  #count = 0;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#start = clock.now();
  }

  /** Takes a node's current list of running copies. */
  report(node: string, copies: readonly Copy[]): void {
    const number = ++this.#count;
    const before = this.#reports.get(node)?.copies ?? [];
    const current = copies.map((copy) => ({
      copy,
      since: before.find((one) => one.copy.vmid === copy.vmid)?.since ?? number,
    }));
    this.#reports.set(node, { number, copies: current });
    this.#remember(node, copies, this.#clock.now());
    for (const { copy, since } of current)
      for (const [name, report] of this.#reports) {
        // A report may be late. It proves an overlap only if this copy ran both before and after it.
        const isSimultaneous = since <= report.number || this.#disconnected.has(name);
        const twin = report.copies.find((other) => areTwins(copy, other.copy));
        if (twin !== undefined && isSimultaneous) this.#overlaps.add(describe(copy, twin.copy));
      }
  }

  /** Takes a list that the node recorded at an earlier time. Only those that it could not report are new. */
  recall(node: string, copies: readonly Copy[], at: number): void {
    if (at <= (this.#latest.get(node)?.at ?? this.#start)) return;
    this.#remember(node, copies, at);
    const window = this.#tolerated.find(
      ({ from, until }) => from - MARGIN_MS <= at && at <= until + MARGIN_MS,
    );
    const overlaps = window?.overlaps ?? this.violations;
    const elsewhere = this.#runs.filter(
      ({ from, until }) => from + MARGIN_MS <= at && at <= until - MARGIN_MS,
    );
    const others = [...copies, ...elsewhere.map(({ copy }) => copy)];
    for (const copy of copies)
      for (const twin of others.filter((other) => areTwins(copy, other))) overlaps.add(describe(copy, twin));
  }

  #remember(node: string, copies: readonly Copy[], at: number): void {
    const latest = this.#latest.get(node);
    const open = latest !== undefined && at - latest.at <= GAP_MS ? latest.runs : [];
    const runs = copies.map((copy) => {
      const run = open.find((one) => one.copy.vmid === copy.vmid) ?? { copy, from: at, until: at };
      if (!open.includes(run)) this.#runs.push(run);
      run.until = at;
      return run;
    });
    this.#latest.set(node, { at, runs });
  }

  /** The node is off or restarting. */
  forget(node: string): void {
    this.#reports.delete(node);
  }

  hasReport(node: string): boolean {
    return this.#reports.has(node);
  }

  /** A disconnected node can't report, so its copies count as running until it loses power. `recall` adds the rest. */
  setDisconnected(node: string, isDisconnected: boolean): void {
    if (isDisconnected) this.#disconnected.add(node);
    else this.#disconnected.delete(node);
  }

  isDisconnected(node: string): boolean {
    return this.#disconnected.has(node);
  }

  running(): Copy[] {
    return [...this.#reports.values()].flatMap(({ copies }) => copies.map(({ copy }) => copy));
  }

  /** Runs `work` and returns the overlaps during it, which are not violations. */
  async tolerate(work: () => Promise<void>): Promise<string[]> {
    const tolerated = new Set<string>();
    const window = { from: this.#clock.now(), until: Infinity, overlaps: tolerated };
    this.#tolerated.push(window);
    this.#overlaps = tolerated;
    try {
      await work();
    } finally {
      window.until = this.#clock.now();
      this.#overlaps = this.violations;
    }
    return [...tolerated];
  }
}

function areTwins(one: Copy, other: Copy): boolean {
  const isSame = one.node === other.node && one.vmid === other.vmid;
  return !isSame && one.macs.some((mac) => other.macs.includes(mac));
}

function describe(copy: Copy, twin: Copy): string {
  const places = [copy, twin].map(({ vmid, node }) => `${vmid} on ${node}`).toSorted();
  return `${copy.name} ran twice: ${places.join(' and ')}`;
}
