/**
 * The requests that the rest of the program may make to a Proxmox VE cluster. There is one object per cluster;
 * client.ts implements it.
 */

import type { Bridge } from '../model/cluster/guest-config.ts';
import type { HaEntry, HaGroup, HaManagerStatus, HaRule } from '../model/cluster/ha.ts';
import type { NodeHardware } from '../model/cluster/node-hardware.ts';
import type { EndpointView, GuestDetail, GuestView, PowerTask } from '../model/cluster/observation.ts';
import type { WitnessReport } from '../model/cluster/pair.ts';
import type { Sentinel } from '../model/cluster/sentinel.ts';
import type { BackupView, StorageView, StorageStatus, Volume } from '../model/cluster/storage.ts';
import type { FailedRead } from './http/endpoint-rotation.ts';
import type { CallOptions } from './http/transport.ts';
import type { TaskListEntry } from './replies/guest.ts';
import type { GuestConfig } from './replies/raw-config.ts';
import type { VzdumpRequest, ConfigChanges, RestoreRequest, NewVm } from './requests.ts';
import type { Accounts } from './resources/accounts.ts';
import type { GuestAgent } from './resources/agent.ts';
import type { Inspection } from './resources/inspect.ts';
import type { Survey } from './resources/survey.ts';

export interface TaskStatus {
  readonly upid: string;
  readonly node: string;
  readonly running: boolean;
  /** `OK`, `WARNINGS: 1`, `job errors` or the error text; null while running. */
  readonly exitstatus: string | null;
}

export interface NodeResource {
  readonly name: string;
  readonly status: string;
  readonly memTotal: number | null;
  readonly memUsed: number | null;
  readonly uptimeSeconds: number | null;
}

/**
 * An HA entry. A disabled one always has a group, or its guest would be moved to an online node (docs/dev/proxmox.md,
 * “Autostart block”).
 */
type NewHaResource = { readonly comment: string } & (
  | { readonly state: 'disabled'; readonly group: string }
  | { readonly state: 'ignored' }
);

/**
 * While a container starts, which takes 20 s on a busy node, its node does not report its status, but returns the
 * config at once (docs/dev/proxmox.md, “Power”).
 */
export interface DetailOptions extends CallOptions {
  /**
   * How long (ms) to wait for the guest's status; after that `status` is null. Default: the usual timeout. 0: the
   * status is not read.
   */
  readonly statusMs?: number;
  /** The guest fails its checks, so its tasks are read even if it is running, for `shutdown`. */
  readonly isFailing?: boolean | undefined;
}

export interface KnownNode {
  readonly name: string;
  readonly ip?: string | null | undefined;
}

/**
 * The calls that can't change a cluster. All methods throw PveError; they rotate over the endpoints on network errors.
 */
export interface PveReads {
  readonly cluster: string;
  readonly endpoints: readonly string[];
  /** Selects the endpoint that reads try first and that writes use exclusively. observe selects a quorate one. */
  useEndpoint(endpoint: string): void;
  /** The unreadable rows that this client has skipped so far, one sentence each. */
  skipped(): string[];
  /** The reads whose last attempt has failed. */
  failedReads(): FailedRead[];
  /** The reads of `doctor`, about the cluster's configuration. */
  readonly inspect: Inspection;
  /** The reads of `init`, about a cluster that is not in an inventory yet. */
  readonly survey: Survey;

  /** An endpoint's own view; never throws for a failing endpoint (`ok: false` and the reason). */
  endpointView(
    endpoint: string,
    options?: CallOptions,
  ): Promise<
    EndpointView & {
      standalone: boolean;
      nodes: readonly { name: string; online: boolean; ip: string | null }[];
      failure: 'auth' | 'tls' | 'network' | 'other' | null;
    }
  >;
  version(options?: CallOptions): Promise<string>;
  /** Names guests that are known to exist. A response that lacks one is verified by further requests. */
  expectGuests(vmids: readonly number[]): void;
  /** Sentinels are listed apart, since they count as guests nowhere. */
  resources(
    options?: CallOptions,
  ): Promise<{ nodes: NodeResource[]; guests: GuestView[]; sentinels: GuestView[]; storages: StorageView[] }>;
  /** Names the nodes' last known addresses. They stand in for those that an endpoint lacks. */
  expectNodes(nodes: readonly KnownNode[]): void;
  /**
   * True if the node's API responds through the current endpoint, or directly if that has no address for it. False on
   * 595/596, or a refused or timed-out call. Null on a proxy's own error, which proves neither.
   */
  nodeAnswers(node: string, options?: CallOptions): Promise<boolean | null>;
  /**
   * Has `node` connect to the API at `url`. Needs Sys.AccessNetwork. Rejects only when the signal aborts. `isOpen`: the
   * node may still be trying.
   */
  reachFrom(
    node: string,
    url: string,
    options?: CallOptions,
  ): Promise<WitnessReport & { readonly isOpen?: boolean }>;
  /** Whether a node reports all its guests as stopped, through its own endpoint. Works without quorum. */
  runsNoGuest(node: string, endpoint: string, options?: CallOptions): Promise<boolean>;
  netstat(node: string, options?: CallOptions): Promise<number[]>;
  /** Facts about a possible target node: its bridges (those that the token may use), and its processor. */
  nodeFacts(
    node: string,
    options?: CallOptions,
  ): Promise<{ bridges: Bridge[]; machine: string | null } & Pick<NodeHardware, 'cpus' | 'swapBytes'>>;
  guestDetail(node: string, vmid: number, options?: DetailOptions): Promise<GuestDetail>;
  /** A guest's whole config. It may contain secrets, so it must not be printed or kept in an observation. */
  config(node: string, vmid: number, options?: CallOptions): Promise<GuestConfig>;
  /** Privileges by path, as `/access/permissions` lists them for this token. */
  permissions(options?: CallOptions): Promise<Record<string, string[]>>;

  haResources(options?: CallOptions): Promise<HaEntry[]>;
  haGroups(options?: CallOptions): Promise<HaGroup[]>;
  /** The last status that the HA manager and the LRMs wrote about themselves. */
  haLrms(options?: CallOptions): Promise<HaManagerStatus>;
  /** Whether pve-ha-lrm and pve-ha-crm run on the node, and will after a reboot. */
  haServicesRun(node: string, options?: CallOptions): Promise<boolean>;
  /** Whether the HA manager knows `disarm-ha`, which came during 9.1. */
  haCanDisarm(options?: CallOptions): Promise<boolean>;
  /** Nodes that are in HA maintenance mode, or for which it was requested. */
  haMaintenance(options?: CallOptions): Promise<string[]>;
  /**
   * Whether HA is disarmed, or being disarmed, with `resource-mode=ignore`. Its entries then keep no guest stopped. 9.1
   * and later.
   */
  haIgnoresEntries(options?: CallOptions): Promise<boolean>;
  /** Only for 9.x: older versions return 501. */
  haRules(options?: CallOptions): Promise<HaRule[]>;

  /** Measured at the call, unlike the cluster's list; null: the storage is not active. */
  storageStatus(node: string, storage: string, options?: CallOptions): Promise<StorageStatus | null>;
  /** Activates this storage alone. `storageStatus` waits for every storage of the node, including one that has failed. */
  activateStorage(node: string, storage: string, options?: CallOptions): Promise<void>;
  /** Disks of a guest on a storage, whether a config names them or not. Needs Datastore.Audit. */
  volumes(node: string, storage: string, vmid: number, options?: CallOptions): Promise<Volume[]>;
  backups(
    node: string,
    storage: string,
    options?: CallOptions & { vmid?: number | undefined },
  ): Promise<BackupView[]>;
  /** The config inside an archive; null when it can't be extracted, with the reason. */
  archivedConfig(
    node: string,
    volid: string,
    options?: CallOptions,
  ): Promise<NonNullable<BackupView['archived']>>;
  /** The `netN` lines as they are written, of a guest or of the config inside an archive. */
  nets(
    node: string,
    of: { readonly vmid: number } | { readonly volid: string },
    options?: CallOptions,
  ): Promise<Record<string, string>>;
  taskStatus(upid: string, options?: CallOptions): Promise<TaskStatus>;
  taskLog(upid: string, options?: CallOptions & { start?: number }): Promise<string[]>;
  /**
   * Tasks on a node, of one vmid or of all, that were started at or after `since` (epoch ms), including running ones.
   */
  tasks(
    node: string,
    filter: { vmid?: number; since: number; type?: string },
    options?: CallOptions,
  ): Promise<TaskListEntry[]>;
  /** The newest tasks of every node that start or stop guests, even if the node has failed since (recording 09). */
  powerTasks(options?: CallOptions): Promise<PowerTask[]>;
  /** The newest `stopall`s and `startall`s in a node's own log, which show its shutdowns and boots. */
  nodePowerTasks(node: string, options?: CallOptions): Promise<PowerTask[]>;
  /** Running tasks of a type (null: any type) on a node, for any guest. A job of several guests names none. */
  runningTasks(node: string, type: string | null, options?: CallOptions): Promise<TaskListEntry[]>;
  /** With `patience`, waits up to 30 s for the calls that still occupy an API worker, unless that signal aborts. */
  close(patience?: AbortSignal): Promise<void>;
}

/** All calls. Writes go to the endpoint that `useEndpoint` has chosen, and throw PveError. */
export interface PveApi extends PveReads {
  /** How many reads have got no response so far, by the node that they were for; null: the cluster itself. */
  unansweredReads(): ReadonlyMap<string | null, number>;
  /** Users and their privileges. Only root may change them. */
  readonly accounts: Accounts;
  readonly agent: GuestAgent;
  createHaGroup(group: string, nodes: string[], options?: CallOptions): Promise<void>;
  /** Creates a rule. Unless `strict` is false, the resources run on these nodes or not at all. 9.x only. */
  createHaRule(
    rule: string,
    settings: { nodes: string[]; resources: string[]; comment: string; strict?: false },
    options?: CallOptions,
  ): Promise<void>;
  deleteHaRule(rule: string, options?: CallOptions): Promise<void>;
  createHaResource(sid: string, settings: NewHaResource, options?: CallOptions): Promise<void>;
  setHaState(sid: string, state: 'ignored' | 'disabled' | 'started', options?: CallOptions): Promise<void>;
  /** Requests that all watchdogs are armed, or disarmed with the HA resources frozen. */
  setHaArmed(isArmed: boolean, options?: CallOptions): Promise<void>;
  setHaComment(sid: string, comment: string, options?: CallOptions): Promise<void>;
  deleteHaResource(sid: string, options?: CallOptions): Promise<void>;
  deleteHaGroup(group: string, options?: CallOptions): Promise<void>;
  protectBackup(node: string, volid: string, on: boolean, options?: CallOptions): Promise<void>;
  /** Replaces the notes of a backup. */
  noteBackup(node: string, volid: string, notes: string, options?: CallOptions): Promise<void>;
  /**
   * Deletes a backup. Returns the task's UPID, or null if it has already finished. A missing backup counts as deleted.
   */
  deleteBackup(node: string, volid: string, options?: CallOptions): Promise<string | null>;

  /** Creates a backup. This and the following methods return the UPID. */
  vzdump(node: string, request: VzdumpRequest, options?: CallOptions): Promise<string>;
  restore(node: string, request: RestoreRequest, options?: CallOptions): Promise<string>;
  createVm(node: string, request: NewVm, options?: CallOptions): Promise<string>;
  createSentinel(sentinel: Sentinel, options?: CallOptions): Promise<string>;
  start(node: string, vmid: number, options?: CallOptions): Promise<string>;
  stop(node: string, vmid: number, options?: CallOptions): Promise<string>;
  /** Resumes a paused or stalled VM. */
  resume(node: string, vmid: number, options?: CallOptions): Promise<string>;
  /** `force`: stops a guest that does not shut down in that time. */
  shutdown(
    node: string,
    vmid: number,
    seconds: number,
    options?: CallOptions & { readonly force?: boolean },
  ): Promise<string>;
  destroy(node: string, vmid: number, options?: CallOptions): Promise<string>;
  /** Changes the config in a single write. With `digest`, the write is refused if the config has changed since. */
  setConfig(node: string, vmid: number, changes: ConfigChanges, options?: CallOptions): Promise<void>;

  /**
   * Reboots or shuts down an online node, guests first, starting some seconds later. Needs Sys.PowerMgmt on the node.
   */
  powerNode(node: string, command: 'reboot' | 'shutdown', options?: CallOptions): Promise<void>;
  /**
   * Sets how long the node waits at boot before it starts its guests; 0 removes the setting. Needs Sys.Modify on `/`.
   */
  setOnbootDelay(node: string, seconds: number, options?: CallOptions): Promise<void>;
  /** Asks the node to interrupt a task of this token (for another's: Sys.Modify). The task ends soon afterwards. */
  stopTask(upid: string, options?: CallOptions): Promise<void>;
}
