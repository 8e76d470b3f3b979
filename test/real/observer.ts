/** Detects split-brain from what the nodes themselves report. It uses neither ProxWarden nor the Proxmox API. */

/** A running guest that is attached to the network. */
export interface Copy {
  readonly node: string;
  readonly vmid: number;
  readonly name: string;
  /** An original and the copies restored from it share their MAC address. */
  readonly mac: string;
}

interface Report {
  readonly number: number;
  /** `since`: the number of the first report that listed the copy. */
  readonly copies: readonly (Copy & { readonly since: number })[];
}

export class Observer {
  /** Split-brain outside of `tolerate`. */
  readonly violations = new Set<string>();
  readonly #reports = new Map<string, Report>();
  readonly #disconnected = new Set<string>();
  #overlaps = this.violations;
  #count = 0;

  /** Takes a node's current list of running copies. */
  report(node: string, copies: readonly Copy[]): void {
    const number = ++this.#count;
    const before = this.#reports.get(node)?.copies ?? [];
    const current = copies.map((copy) => ({
      ...copy,
      since: before.find(({ vmid }) => vmid === copy.vmid)?.since ?? number,
    }));
    this.#reports.set(node, { number, copies: current });
    for (const copy of current)
      for (const [name, report] of this.#reports) {
        // A report may be late. It proves an overlap only if this copy ran both before and after it.
        const isSimultaneous = copy.since <= report.number || this.#disconnected.has(name);
        const twin = report.copies.find((other) => other !== copy && other.mac === copy.mac);
        if (twin === undefined || !isSimultaneous) continue;
        const places = [copy, twin].map((one) => `${one.vmid} on ${one.node}`).toSorted();
        this.#overlaps.add(`${copy.name} ran twice: ${places.join(' and ')}`);
      }
  }

  /** The node is off or restarting. */
  forget(node: string): void {
    this.#reports.delete(node);
  }

  hasReport(node: string): boolean {
    return this.#reports.has(node);
  }

  /** A disconnected node can't report, so its copies count as running until it loses power. */
  setDisconnected(node: string, isDisconnected: boolean): void {
    if (isDisconnected) this.#disconnected.add(node);
    else this.#disconnected.delete(node);
  }

  isDisconnected(node: string): boolean {
    return this.#disconnected.has(node);
  }

  running(): Copy[] {
    return [...this.#reports.values()].flatMap(({ copies }) =>
      copies.map(({ node, vmid, name, mac }) => ({ node, vmid, name, mac })),
    );
  }

  /** Runs `work` and returns the overlaps during it, which are not violations. */
  async tolerate(work: () => Promise<void>): Promise<string[]> {
    const tolerated = new Set<string>();
    this.#overlaps = tolerated;
    try {
      await work();
    } finally {
      this.#overlaps = this.violations;
    }
    return [...tolerated];
  }
}
