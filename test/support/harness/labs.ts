/** The labs of a scenario: one, or several clusters and stand-alone nodes that know nothing of each other. */

import type { Lan } from '../../../lib/lab/cluster/node-state.ts';
import { followOtherLabs } from '../../../lib/lab/hosted.ts';
import type { SharedArchives } from '../../../lib/lab/storage/shared-archives.ts';
import {
  LabUnreachable,
  type LabRequest,
  type LabResponse,
  type LabStatus,
  type RunningCopy,
} from '../../../lib/lab/types.ts';
import type { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import type { Network } from './prober.ts';
import type { Runner } from './runner.ts';
import { PLUGS, StagedLab, Traps, type Shared } from './staged-lab.ts';
import { worldOf, type ClusterFile, type WorldFile } from './world.ts';

export class Labs implements Shared {
  readonly formerAddresses = new Set<string>();
  /** The lab that most steps are about. */
  readonly main: StagedLab;
  /** The labs by their names in the log. */
  readonly named: readonly (readonly [string, StagedLab])[];
  /** Traps that calls to any of the labs spring. */
  readonly traps = new Traps();
  /** Writing calls to all labs, in order. */
  readonly calls: string[] = [];
  /** Reading calls of runners since a step last asked for them. */
  readonly reads: string[] = [];
  garble: Shared['garble'] = null;
  garbled = 0;
  readonly #shelves: SharedArchives = new Map();

  constructor(
    { others, twoSupplies, ...first }: WorldFile,
    {
      clock,
      network,
      hex,
      specOf = worldOf,
    }: {
      clock: VirtualClock;
      network: Network;
      hex: (seed: number) => (bytes: number) => string;
      specOf?: typeof worldOf;
    },
  ) {
    const lan: Lan = new Map();
    const lab = (file: ClusterFile, net: number): StagedLab =>
      new StagedLab(
        { clock, world: specOf(file, net), randomHex: hex(1 + net), shelves: this.#shelves, lan },
        network,
        this,
        twoSupplies,
      );
    this.main = lab(first, 0);
    this.named = [
      ['lab', this.main],
      ...Object.entries(others).map(([name, file], index) => [name, lab(file, index + 1)] as const),
    ];
    const specs = [first, ...Object.values(others)].map((file, net) => specOf(file, net));
    followOtherLabs(
      this.all.flatMap((each, net) => (specs[net] === undefined ? [] : [{ spec: specs[net], lab: each }])),
    );
  }

  get all(): readonly StagedLab[] {
    return this.named.map(([, lab]) => lab);
  }

  /** The lab that has a node. */
  of(node: string): StagedLab {
    const found = this.all.find((lab) => lab.hasNode(node));
    if (found === undefined) throw new Error(`no node of the world is called ${node}`);
    return found;
  }

  /** The node with that address. */
  nodeAt(host: string): string {
    for (const lab of this.all) {
      const name = lab.findNode(host);
      if (name !== undefined) return name;
    }
    if (this.formerAddresses.has(host)) throw new LabUnreachable(host, 'no-route');
    throw new Error(`no node of the world has the address ${host}`);
  }

  /** Passes a runner's request to the lab that has the node or plug. */
  serve(node: string, request: LabRequest, runner: Runner): Promise<LabResponse> {
    if (node !== PLUGS && request.method === 'GET') this.reads.push(request.path);
    const plugged =
      node === PLUGS ? /^\/plug\/([^/?]+?)(?:-b)?(?:[/?]|$)/.exec(request.path)?.[1] : undefined;
    const lab =
      node === PLUGS
        ? (this.all.find((stagedLab) => stagedLab.hasNode(plugged ?? '')) ?? this.main)
        : this.of(node);
    return lab.serve(node, request, runner);
  }

  /** The lab that has a container of that name; the first, if several have one. */
  serving(hostname: string): StagedLab {
    const has = (lab: StagedLab): boolean => lab.running().some((c) => c.hostname === hostname);
    return this.all.find(has) ?? this.main;
  }

  running(): RunningCopy[] {
    return this.all.flatMap((lab) => lab.running().map(withOwnName));
  }

  containers(): LabStatus['containers'][number][] {
    return this.all.flatMap((lab) => lab.status().containers.map(withOwnName));
  }

  backups(): LabStatus['backups'][number][] {
    return this.all.flatMap((lab) => [...lab.status().backups]);
  }

  nodes(): LabStatus['nodes'][number][] {
    return this.all.flatMap((lab) => [...lab.status().nodes]);
  }

  /** The lab that has a container: `101`, or `101@pve9` if several have it. */
  withGuest(text: string): { lab: StagedLab; vmid: number } {
    const [digits = '', node] = text.split('@');
    const vmid = Number(digits);
    const has = (lab: StagedLab): boolean => lab.status().containers.some((c) => c.vmid === vmid);
    const lab = node === undefined ? this.all.find(has) : this.of(node);
    return { lab: lab ?? this.main, vmid };
  }
}

/** What the owner appends to a guest's name. The harness keeps knowing the guest by the name that it had. */
export const RENAMED = '.example.org';

function withOwnName<T extends { readonly hostname: string }>(guest: T): T {
  return guest.hostname.endsWith(RENAMED)
    ? { ...guest, hostname: guest.hostname.slice(0, -RENAMED.length) }
    : guest;
}
