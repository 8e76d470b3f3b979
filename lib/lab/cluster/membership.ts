import { ApiError } from '../api/http.ts';
import type { Core } from '../core.ts';
import { majorOf } from '../release.ts';
import type { WorldSpec } from '../spec.ts';
import type { NodeStatus } from '../types.ts';
import { connected, runningNodes, type NodeState } from './node-state.ts';
import { Votes } from './votes.ts';

/**
 * How long the cluster takes to detect the loss of a node, in milliseconds. Measured (docs/dev/proxmox.md, “Node failure”);
 * shorter since version 9.
 */
const TIMES = { loss: 8_000, loss9: 6_700 } as const;

/** Corosync's view of the nodes: which nodes each one sees online, and which have quorum. nodes.ts updates it. */
export class Membership {
  standalone: boolean;
  /** The time to detect the loss of a node in this release of Proxmox VE. */
  protected readonly loss: number;
  readonly votes: Votes;
  /** Whether each node has quorum according to /cluster/status, which is updated only when nodes join or leave. */
  readonly #told = new Map<string, boolean>();
  protected readonly core: Core;
  readonly #nodes = new Map<string, NodeState>();

  constructor(core: Core, spec: WorldSpec) {
    this.core = core;
    this.loss = majorOf({ spec }) >= 9 ? TIMES.loss9 : TIMES.loss;
    this.standalone = spec.cluster === null;
    this.votes = new Votes(spec);
    for (const node of runningNodes(core, spec)) this.#nodes.set(node.name, node);
    this.tell();
  }

  all(): readonly NodeState[] {
    return [...this.#nodes.values()].filter(({ removed }) => !removed);
  }

  find(name: string): NodeState | undefined {
    return this.#nodes.get(name);
  }

  /** Returns a node. Throws for an unknown name, which is a bug in the caller. */
  get(name: string): NodeState {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`the lab has no node '${name}'`);
    return node;
  }

  /** The nodes that `viewer` sees as online. */
  onlineFor(viewer: string): ReadonlySet<string> {
    if (!this.get(viewer).member) return new Set([viewer]);
    return new Set(this.members());
  }

  quorate(viewer: string): boolean {
    if (this.standalone) return true;
    // A QDevice votes for only one partition. A node without corosync's link gets the vote once all others are down.
    const { member, linked, network } = this.get(viewer);
    const isLast =
      !linked &&
      network === 'up' &&
      this.all().every((node) => node.name === viewer || !(node.corosync || node.member));
    return this.votes.enough({
      nodes: [...this.onlineFor(viewer)],
      withDevice: member || isLast,
    });
  }

  /** Without quorum, throws the error that Proxmox returns immediately for most write calls. */
  demandQuorum(viewer: string): void {
    if (!this.quorate(viewer)) throw new ApiError(500, 'cluster not ready - no quorum?');
  }

  /** Whether the node has quorum according to /cluster/status, which can be out of date. */
  reportsQuorum(viewer: string): boolean {
    return this.#told.get(viewer) ?? true;
  }

  get device(): Votes['device'] {
    return this.votes.device;
  }

  hearsDevice(name: string): boolean {
    return this.device !== null && !this.votes.deaf.has(name);
  }

  statuses(): NodeStatus[] {
    return this.all().map((node) => ({
      name: node.name,
      power: node.power,
      network: node.network,
      api: node.api,
      hung: node.hung,
      quorate: node.power === 'on' && node.corosync && this.quorate(node.name),
    }));
  }

  /** Waits for a membership change to complete, because pmxcfs blocks all writes until then. */
  async settled(viewer: string): Promise<void> {
    for (;;) {
      const pending = this.all().find(
        (node) => node.member && !connected(node) && (node.name === viewer || this.get(viewer).member),
      );
      if (this.standalone || pending === undefined || pending.silentSince === null) return;
      await this.core.sleep(Math.max(50, this.loss - this.core.since(pending.silentSince)));
    }
  }

  /**
   * The outcome of a write to pmxcfs by a program on `viewer` at this moment: until when a membership change blocks it
   * (epoch ms; null: not blocked), and whether the node has quorum afterwards.
   */
  clusterWrite(viewer: string): { readonly heldUntil: number | null; readonly quorate: boolean } {
    const node = this.get(viewer);
    const leaving = this.all().filter((nodeState) => nodeState.member && !connected(nodeState));
    if (this.standalone || !node.member || leaving.length === 0)
      return { heldUntil: null, quorate: this.quorate(viewer) };
    const staying = this.all().filter((nodeState) => nodeState.member && connected(nodeState));
    const [side, withDevice] = connected(node) ? [staying, true] : [[node], false];
    return {
      heldUntil: Math.max(...leaving.map(({ silentSince }) => (silentSince ?? this.core.now()) + this.loss)),
      quorate: this.votes.enough({ nodes: side.map(({ name }) => name), withDevice }),
    };
  }

  protected quorateSide(): boolean {
    return this.standalone || this.votes.enough({ nodes: this.members(), withDevice: true });
  }

  protected members(): string[] {
    return this.all()
      .filter(({ member }) => member)
      .map(({ name }) => name);
  }

  protected tell(): void {
    for (const { name } of this.all()) this.#told.set(name, this.quorate(name));
  }
}
