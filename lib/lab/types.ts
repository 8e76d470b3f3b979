/**
 * The interface of the simulated cluster; its specification is in spec.ts. The lab is one object, `Lab` (lab.ts), that holds
 * the world and answers API requests. server.ts puts real sockets in front of it, dispatcher.ts an in-memory connection for
 * virtual time.
 */
import type { Clock } from '../util/clock.ts';
import type { Checker } from './checker.ts';
import type { Kind } from './guests/kind.ts';
import type { QuickOrder, QuickResult } from './guests/shell.ts';
import type { ServiceSpec, WorldSpec } from './spec.ts';
import type { SharedArchives } from './storage/shared-archives.ts';
import type { Lan } from './cluster/node-state.ts';

export interface LabRequest {
  readonly method: string;
  /** With the query, for example `/api2/json/cluster/resources?type=vm`. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export interface LabResponse {
  readonly status: number;
  readonly statusText: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/**
 * A request does not reach the API: the machine is off (`no-route`), the API is not up yet (`refused`), or no packet comes
 * through (`timeout`).
 */
export class LabUnreachable extends Error {
  readonly how: 'refused' | 'no-route' | 'timeout';
  constructor(node: string, how: 'refused' | 'no-route' | 'timeout') {
    super(`${node}: ${how}`);
    this.how = how;
  }
}

/** Two copies of one container ran at the same time, which must never happen. */
export interface Violation {
  readonly at: number;
  readonly rule: 'never-two';
  readonly text: string;
  /** It is the known risk: a node with an outdated config database started one copy at boot, and no command started the other. */
  readonly outdatedBoot: boolean;
  /** When it ended; null: both are still running. */
  readonly until: number | null;
}

export interface LabEvent {
  readonly at: number;
  /** `node pve1: power lost`, `pve2: CT 1000101 started`. Golden logs show these texts. */
  readonly text: string;
}

export interface LabOptions {
  readonly clock: Clock;
  readonly world: WorldSpec;
  /** Divides all durations in the lab. It doesn't change the wall clock. Default 1. */
  readonly speed?: number;
  /** Makes deterministic ids (UPIDs' pids, digests) for golden logs. */
  readonly randomHex: (bytes: number) => string;
  /** The folder for guests' config files (like /etc/pve), so that they can be moved by hand. Default: they are kept in memory. */
  readonly configDir?: string;
  /** Storages that several labs share. Default: the lab's storages are its own. */
  readonly shelves?: SharedArchives;
  /** The nodes that this lab's nodes can connect to, by address. Labs that share it are on one network. */
  readonly lan?: Lan;
  /** A checker that watches several labs together. Default: the lab's own. */
  readonly checker?: Checker;
}

export interface NodeStatus {
  readonly name: string;
  readonly power: 'on' | 'off';
  readonly network: 'up' | 'cut';
  /** The node has booted, and its API is up. */
  readonly api: boolean;
  /** Its API accepts connections but never answers. */
  readonly hung: boolean;
  readonly quorate: boolean;
}

export interface RunningCopy {
  readonly vmid: number;
  readonly node: string;
  readonly hostname: string;
  /** The identity of the container, which an original shares with every copy restored from it. */
  readonly mac: string;
  readonly services: readonly (ServiceSpec & { readonly up: boolean })[];
}

/** The true state, for `lab status`, the scenarios and the checker. */
export interface LabStatus {
  /** null: there is none. */
  readonly qdevice: 'votes' | 'away' | null;
  readonly nodes: readonly NodeStatus[];
  readonly containers: readonly {
    readonly vmid: number;
    readonly type: Kind;
    readonly node: string;
    readonly hostname: string;
    readonly state: 'running' | 'stopped' | 'off-with-node';
    readonly onboot: boolean;
    readonly tags: readonly string[];
  }[];
  readonly backups: readonly {
    readonly volid: string;
    readonly vmid: number;
    readonly at: number;
    readonly size: number;
    readonly protected: boolean;
    readonly verification: 'ok' | 'failed' | null;
  }[];
  readonly violations: readonly Violation[];
}

/** The interface of `class Lab` in lab.ts. */
export interface LabControl {
  /** Answers an API request that reached `node`'s port 8006. Rejects with LabUnreachable. */
  handle(node: string, request: LabRequest): Promise<LabResponse>;
  /** The node dies: its board has no power, but its plug is still on. */
  kill(node: string): void;
  revive(node: string): void;
  /** A person shuts the node down or reboots it: its containers first, then the machine (some 20 s). */
  shutdown(node: string): void;
  reboot(node: string): void;
  /** Cuts the node's network. The node lives on without quorum and its containers run on, but nothing reaches it. */
  cut(node: string): void;
  mendNetwork(node: string): void;
  /** Types `pvecm expected 1` as root on a node. Its own vote is then enough until another node joins it. */
  expectOne(node: string): void;
  /** The QDevice's machine goes away or comes back. */
  setDevice(device: 'votes' | 'away'): void;
  /** The node's API daemon hangs: it accepts connections but never answers. The rest of the node goes on. */
  hang(node: string): void;
  /** The daemon goes on, and carries out the requests that it got meanwhile. */
  unhang(node: string): void;
  /** Makes a container's services (by hostname) fail while it runs on, or mends them. */
  breakService(hostname: string): void;
  mendService(hostname: string): void;
  fill(storage: string): void;
  drain(storage: string): void;
  /** `node`, or all nodes, can't reach a storage any more. Lists still call it available for a while. */
  unmount(storage: string, node?: string): void;
  mount(storage: string, node?: string): void;
  /** Sets the result of the backup server's verification. Throws for a backup that is on no pbs. */
  verify(volid: string, result: 'ok' | 'failed'): void;
  /** The smart plug of a node, which a fence reads and switches. Switching it off is a power loss. */
  plug(node: string): 'on' | 'off';
  setPlug(node: string, power: 'on' | 'off'): void;
  /** A person starts or stops a container on its node in the GUI. */
  startByHand(vmid: number, node?: string): Promise<void>;
  stopByHand(vmid: number, node?: string): Promise<void>;
  /** Types `pct unlock` as root on its node. */
  unlockByHand(vmid: number): Promise<void>;
  /** Runs `pct restore …` as root in a node's shell, to its end. Rejects with LabUnreachable. */
  pct(node: string, args: readonly string[]): Promise<{ readonly exitCode: number; readonly output: string }>;
  /** Carries out a quick order as root in a node's shell. Rejects with LabUnreachable. */
  shell(node: string, order: QuickOrder): Promise<QuickResult>;
  running(): readonly RunningCopy[];
  /** Calls the listener whenever the running copies, their services or their reachability change. */
  onChange(listener: () => void): void;
  status(): LabStatus;
  /** Only the nodes of `status`, since containers and backups take longer. */
  nodeStatus(): LabStatus['nodes'];
  readonly violations: readonly Violation[];
  readonly events: readonly LabEvent[];
  /** Stops all timers. */
  close(): void;
}
