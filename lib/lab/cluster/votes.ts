import type { WorldSpec } from '../spec.ts';

/** A partition: nodes that can reach each other. */
interface Side {
  readonly nodes: readonly string[];
  /** Whether the QDevice votes for this partition when it is available. */
  readonly withDevice: boolean;
}

/** Corosync's votes, which decide which nodes may write. */
export class Votes {
  /** The state of the QDevice; null: the cluster has none. */
  device: 'votes' | 'away' | null;
  readonly #byNode: Map<string, number>;
  readonly #twoNode: boolean;
  /** Nodes on which `pvecm expected 1` was run since another node last joined them. */
  readonly #alone = new Set<string>();
  /**
   * Nodes that have not seen all other nodes since they booted. With `two_node: 1` they wait for all nodes, otherwise
   * for the QDevice's response.
   */
  readonly #waiting = new Set<string>();
  /** Nodes whose corosync-qdevice has stopped, so they do not contact the QDevice. */
  readonly deaf = new Set<string>();

  constructor({ nodes, qdevice, twoNode = false }: WorldSpec) {
    this.#byNode = new Map(nodes.map(({ name, votes = 1 }) => [name, votes]));
    this.#twoNode = twoNode;
    this.device = qdevice === undefined ? null : qdevice.connected === false ? 'away' : 'votes';
  }

  enough({ nodes, withDevice }: Side): boolean {
    const lowered = nodes.some((name) => this.#alone.has(name));
    if (this.#twoNode && !lowered) return nodes.some((name) => !this.#waiting.has(name));
    const expected = (lowered ? 1 : this.#sum([...this.#byNode.keys()])) + (this.device === null ? 0 : 1);
    const asks = (name: string): boolean => !this.#waiting.has(name) && !this.deaf.has(name);
    const heard = withDevice && this.device === 'votes' && nodes.some(asks);
    const given = this.#sum(nodes) + (heard ? 1 : 0);
    return given > expected / 2;
  }

  /** What corosync expects on the node, and the sum of the nodes' votes in corosync.conf. */
  countedOn(node: string): { readonly expected: number; readonly configured: number } {
    const configured = this.#sum([...this.#byNode.keys()]);
    return {
      expected: (this.#alone.has(node) ? 1 : configured) + (this.device === null ? 0 : 1),
      configured,
    };
  }

  /** `pvecm expected 1`. The QDevice's vote is still expected, so this has no effect while the QDevice is offline. */
  expectOne(node: string): void {
    this.#alone.add(node);
  }

  /** A node was removed, so its votes are no longer expected. */
  removed(node: string): void {
    this.#byNode.delete(node);
  }

  added(node: string): void {
    this.#byNode.set(node, 1);
  }

  booted(node: string): void {
    this.#alone.delete(node);
    this.deaf.delete(node);
    this.#waiting.add(node);
  }

  /** The node has had enough time to reach the QDevice. */
  heardDevice(node: string): void {
    if (this.device !== null) this.#waiting.delete(node);
  }

  /** These nodes see each other now, so all votes are expected again. */
  joined(nodes: readonly string[]): void {
    if (nodes.length > 1) for (const name of nodes) this.#alone.delete(name);
    if (nodes.length === this.#byNode.size) this.#waiting.clear();
  }

  #sum(nodes: readonly string[]): number {
    return nodes.reduce((sum, name) => sum + (this.#byNode.get(name) ?? 1), 0);
  }
}
