/** Invariant 16: a guest that Proxmox VE would have started at a boot starts, unless that could be unsafe. */

import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import type { Stage } from './stage.ts';

/** The service starts within a minute. Guests may start in turn, so this counts from the last start on their node. */
const START_WITHIN_MS = 3 * 60_000;

export class BootRule {
  readonly #stage: Stage;
  /** The node on which each guest last ran, and which therefore has its newest data. */
  readonly #lastNode = new Map<string, string>();
  /** The guests whose node has been off, and since when nothing has stood in the way of their start. */
  readonly #due = new Map<string, number | null>();

  /** `names`: the guests that had "Start at boot" before ProxWarden was set up. */
  constructor(stage: Stage, names: readonly string[]) {
    this.#stage = stage;
    let known = new Set<string>();
    const follow = (): void => {
      const running = stage.labs.running();
      const starting = new Set(
        running.flatMap(({ node, vmid }) => (known.has(`${node}/${vmid}`) ? [] : node)),
      );
      known = new Set(running.map(({ node, vmid }) => `${node}/${vmid}`));
      for (const guest of this.#due.keys())
        if (starting.has(this.#lastNode.get(guest) ?? '')) this.#due.set(guest, null);
      for (const { hostname, node, vmid } of running) {
        if (!names.includes(hostname) || isDrillVmid(vmid)) continue;
        this.#lastNode.set(hostname, node);
        this.#due.delete(hostname);
      }
      const nodes = stage.labs.all.flatMap((lab) => lab.nodeStatus());
      for (const [guest, node] of this.#lastNode)
        if (nodes.some(({ name, power }) => name === node && power === 'off')) this.#due.set(guest, null);
    };
    for (const lab of stage.labs.all) lab.onChange(follow);
    follow();
  }

  /** `isServed`: whether the service for a node's guests runs. If it does not, invariant 17 demands an alert. */
  violations(isServed: (node: string) => boolean): string[] {
    const now = this.#stage.clock.now();
    return [...this.#due].flatMap(([name, since]) => {
      const node = this.#lastNode.get(name) ?? '';
      const from = this.#isSafe(node) && isServed(node) ? (since ?? now) : null;
      this.#due.set(name, from);
      return from !== null && now - from >= START_WITHIN_MS
        ? [`16: ${name} has not started after the boot of ${node}`]
        : [];
    });
  }

  /**
   * A cluster knows all copies once a majority of its nodes has quorum. A stand-alone node must be able to ask the others.
   * random/boots/never-worse.ts judges the nodes that depend on a witness.
   */
  #isSafe(node: string): boolean {
    return this.#stage.labs.all.every((lab) => {
      const nodes = lab.nodeStatus();
      const ready = nodes.filter((n) => n.api && n.quorate && n.network === 'up');
      const hasMajority = 2 * nodes.filter((n) => n.quorate && n.power === 'on').length > nodes.length;
      return lab.hasNode(node) ? hasMajority && ready.some(({ name }) => name === node) : ready.length > 0;
    });
  }
}
