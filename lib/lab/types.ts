/**
 * The interface of the simulated cluster; its specification is in spec.ts. One object, `Lab` (lab.ts), contains the
 * world and handles API requests. sockets/server.ts exposes it on real sockets, and dispatcher.ts through an in-memory
 * connection for virtual time.
 */

import type { Clock } from '../util/clock.ts';
import type { Checker } from './checker.ts';
import type { Lan } from './cluster/node-state.ts';
import type { Kind } from './guests/kind.ts';
import type { QuickOrder, QuickResult } from './guests/shell.ts';
import type { ServiceSpec, WorldSpec } from './spec.ts';
import type { SharedArchives } from './storage/shared-archives.ts';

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
 * A request did not reach the API: the node is off (`no-route`), the API is not up yet (`refused`), or all packets are
 * dropped (`timeout`).
 */
export class LabUnreachable extends Error {
  readonly how: 'refused' | 'no-route' | 'timeout';
  constructor(node: string, how: 'refused' | 'no-route' | 'timeout') {
    super(`${node}: ${how}`);
    this.how = how;
  }
}

/** Split-brain: two copies of one guest ran at the same time, which must never happen. */
export interface Violation {
  readonly at: number;
  readonly rule: 'never-two';
  readonly text: string;
  /**
   * The violation is the known risk: a node with an outdated config database started one copy at boot, and no command
   * started the other.
   */
  readonly outdatedBoot: boolean;
  /** When the overlap ended; null: both copies are still running. */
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
  /** Divides all durations in the lab. Does not affect the wall clock. Default 1. */
  readonly speed?: number;
  /** The source of deterministic IDs (pids in UPIDs, digests) for golden logs. */
  readonly randomHex: (bytes: number) => string;
  /**
   * The directory for guest config files (like /etc/pve), so that they can be moved manually. Default: they are kept in
   * memory.
   */
  readonly configDir?: string;
  /** Storages that several labs share. Default: none are shared. */
  readonly shelves?: SharedArchives;
  /** The nodes that this lab's nodes can connect to, by address. Labs that share it are on one network. */
  readonly lan?: Lan;
  /** A checker shared by several labs. Default: a separate checker for this lab. */
  readonly checker?: Checker;
}

export interface NodeStatus {
  readonly name: string;
  readonly power: 'on' | 'off';
  readonly network: 'up' | 'cut';
  /** The node has booted, and its API is up. */
  readonly api: boolean;
  /** The node's API accepts connections but never responds. */
  readonly hung: boolean;
  readonly quorate: boolean;
}

export interface RunningCopy {
  readonly vmid: number;
  readonly node: string;
  readonly hostname: string;
  /** All of its links are down, so nothing responds at its addresses. */
  readonly linkDown?: true;
  /** The identity of the guest, which the original shares with every copy restored from it. */
  readonly mac: string;
  readonly services: readonly (ServiceSpec & { readonly up: boolean })[];
}

/** The actual state, for `lab status`, the scenarios and the checker. */
export interface LabStatus {
  /** null: the cluster has no QDevice. */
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
  /** Handles an API request to port 8006 of `node`. Rejects with LabUnreachable. */
  handle(node: string, request: LabRequest): Promise<LabResponse>;
  /** Simulates a node failure: the mainboard loses power, but the plug stays on. */
  kill(node: string): void;
  revive(node: string): void;
  /** Shuts down or reboots the node as an operator would: first its guests, then the node itself (about 20 s). */
  shutdown(node: string): void;
  reboot(node: string): void;
  /** Disconnects the node's network. The node and its guests keep running, but it is unreachable and has no quorum. */
  cut(node: string): void;
  mendNetwork(node: string): void;
  /** Runs `pvecm expected 1` as root on a node, which then has quorum alone until another node joins it. */
  expectOne(node: string): void;
  /** Takes the QDevice host offline or brings it back online. */
  setDevice(device: 'votes' | 'away'): void;
  /**
   * Makes the node's API daemon hang: it accepts connections but never responds. The rest of the node keeps running.
   */
  hang(node: string): void;
  /** Resumes the API daemon, which then processes the requests that it received while hung. */
  unhang(node: string): void;
  /** Breaks or restores the services of a guest (by hostname) while the guest keeps running: on `node`, or anywhere. */
  breakService(hostname: string, node?: string): void;
  mendService(hostname: string): void;
  fill(storage: string): void;
  drain(storage: string): void;
  /** Makes a storage unreachable from `node`, or from all nodes. Lists still show it as available for a while. */
  unmount(storage: string, node?: string): void;
  mount(storage: string, node?: string): void;
  /** Sets the result of the backup server's verification. Throws if the backup is not on a pbs storage. */
  verify(volid: string, result: 'ok' | 'failed'): void;
  /** The node's smart plug, which fencing reads and switches. Switching it off causes a power loss. */
  plug(node: string): 'on' | 'off';
  setPlug(node: string, power: 'on' | 'off'): void;
  /** Starts or stops a guest as an operator would in the GUI. */
  startByHand(vmid: number, node?: string): Promise<void>;
  stopByHand(vmid: number, node?: string): Promise<void>;
  /** Runs `pct unlock` as root on the guest's node. */
  unlockByHand(vmid: number): Promise<void>;
  /** Runs `pct restore …` to completion as root in a node's shell. Rejects with LabUnreachable. */
  pct(node: string, args: readonly string[]): Promise<{ readonly exitCode: number; readonly output: string }>;
  /** Runs a `QuickOrder` as root in a node's shell. Rejects with LabUnreachable. */
  shell(node: string, order: QuickOrder): Promise<QuickResult>;
  /** With `host`, only the copies that have a service at that address. */
  running(host?: string): readonly RunningCopy[];
  /** Calls the listener whenever the running copies, their services or their reachability change. */
  onChange(listener: () => void): void;
  status(): LabStatus;
  /** Only the `nodes` part of `status`, because listing guests and backups is slower. */
  nodeStatus(): LabStatus['nodes'];
  readonly violations: readonly Violation[];
  readonly events: readonly LabEvent[];
  /** Stops all timers. */
  close(): void;
}
