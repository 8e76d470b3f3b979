/**
 * The data that flows from observe to decide to act. Plain, serialisable, read-only. Times are epoch milliseconds
 * unless the name says otherwise; sizes are bytes. zod schemas, because observations and plans are read back from disk.
 */
import { GuestKind } from './guest-kind.ts';
import * as z from 'zod';
import { BootedAlone, SurvivingNode } from './two-node.ts';
import { NodeHardware } from './node-hardware.ts';
import { Bridge } from './guest-config.ts';
import { Lineage } from '../copies/lineage.ts';
import { ObservedStandby } from '../copies/standby.ts';
import { StorageView, BackupView } from './storage.ts';
import { HaEntry, HaGroup, HaRule, LrmStatus } from './ha.ts';
import { GuestView, GuestDetail } from './guest-view.ts';
import { OutdatedEntry } from './outdated-view.ts';
import { PairView } from './pair.ts';

export { GuestView, GuestDetail };

export const ProbeResult = z.object({
  /** The probe's label, `tcp 10.0.0.53:53`. */
  probe: z.string(),
  ok: z.boolean(),
  /**
   * Anything at that address gave a sign of life: an answer, a refused connection, a reset. Then a node that is
   * believed dead doesn't count as dead. (A refusal from a loopback address comes from the runner's own kernel and is
   * no sign.)
   */
  answered: z.boolean(),
  /**
   * The probe failed before it could ask the service: no name server, no network on this side, a plugin that says
   * UNKNOWN. That says nothing about the service, nor that its address is silent.
   */
  unknown: z.boolean().optional(),
  /**
   * The service itself answered, but not as wanted. `other`: another status or text, or a certificate that is not
   * accepted; the service may work for everybody else. `failure`: it says that it fails. Absent: it said nothing, or
   * answered as wanted.
   */
  said: z.enum(['other', 'failure']).optional(),
  /** The HTTP status for which the check failed; absent: it passed, or failed for another reason. */
  httpStatus: z.number().int().optional(),
  /**
   * The address that the name in the check led to; absent: the check names an address, or no name server answered.
   */
  address: z.string().optional(),
  /** For a UPS: it has no mains power. */
  onBattery: z.literal(true).optional(),
  /** Latency of the last attempt; null when nothing answered. */
  latencyMs: z.number().nullable(),
  /** The result in words for people: `answered in 3 ms`, `connection refused`, `status 502, wanted 200-399`. */
  reason: z.string(),
  attempts: z.number().int(),
});
export type ProbeResult = z.infer<typeof ProbeResult>;

export const NodeView = z.object({
  name: z.string(),
  /** As corosync sees it (`/cluster/status`). */
  online: z.boolean(),
  /** Whether the node's own API answered just now, directly or proxied; null: not asked. */
  apiAnswers: z.boolean().nullable(),
  /** The node's own address, as the cluster knows it; null or undefined: not said. */
  ip: z.string().nullish(),
  /**
   * Whether that address answers a ping; null or undefined: it was not asked (only offline nodes are), or must not
   * be.
   */
  pingAnswers: z.boolean().nullish(),
  memTotal: z.number().nullable(),
  memUsed: z.number().nullable(),
  uptimeSeconds: z.number().nullable(),
  /** When the node was started, epoch ms by its own clock. Read only where votes may be lowered. */
  bootedAt: z.number().optional(),
  /** vmids that have a network interface on the node's host side (`netstat`); null: not asked or no answer. */
  netstat: z.array(z.number().int()).nullable(),
  /** The node's bridges and vnets; null: not asked (only nodes that may take a copy soon are), or no answer. */
  bridges: z.array(Bridge).nullable(),
  /** The node's processor, as `uname -m` says; null: as `bridges`. */
  machine: z.string().nullable(),
  /**
   * Machine types that the node's QEMU knows, `pc-q35-9.2`. Undefined: not read (they are read only if a virtual machine names
   * one), or no answer.
   */
  machines: z.array(z.string()).optional(),
  /** Flags of the node's processor, as Linux names them. As `machines`: read only if a virtual machine has a CPU type that needs some. */
  flags: z.array(z.string()).optional(),
  ...NodeHardware.shape,
  /**
   * The node's Proxmox VE version (`8.4.21`), its time zone, and when it said so. For a silent node this is
   * remembered. Undefined: not known.
   */
  version: z.object({ text: z.string(), readAt: z.number(), zone: z.string().optional() }).optional(),
  /** The paths that the node's /etc/vzdump.conf leaves out of every backup (`exclude-path`); undefined: not read. */
  leftOut: z.array(z.string()).optional(),
  /**
   * Proxmox VE's HA manager has the node in maintenance mode; undefined: it has not, or nobody can know
   * (`haProblem`).
   */
  maintenance: z.boolean().optional(),
});
export type NodeView = z.infer<typeof NodeView>;

/** The answer of an endpoint to `/cluster/status`. */
export const EndpointView = z.object({
  endpoint: z.string(),
  ok: z.boolean(),
  /** Why the endpoint gave no answer; with `ok`: why it didn't say whether it has quorum. */
  error: z.string().nullable(),
  /** The kind of that error. */
  failure: z.enum(['auth', 'tls', 'network', 'other']).nullish(),
  /** The endpoint sent nothing at all, not even a refusal. A daemon that hangs looks the same. */
  silent: z.boolean().optional(),
  /** The node that this endpoint belongs to. */
  node: z.string().nullable(),
  quorate: z.boolean(),
  online: z.array(z.string()),
});
export type EndpointView = z.infer<typeof EndpointView>;

/** A fence driver's status read, or a person's word. */
export const FenceStatus = z.object({
  node: z.string(),
  driver: z.string(),
  power: z.enum(['on', 'off', 'unknown']),
  at: z.number(),
  detail: z.string(),
  /** When the fence will say off by itself, if the node stays silent until then. */
  dueAt: z.number().optional(),
});
export type FenceStatus = z.infer<typeof FenceStatus>;

/** A task that starts or stops containers, as a list of tasks shows it; times are the node's own. */
export const PowerTask = z.object({
  node: z.string(),
  /** `stopall` and `startall` are about a whole node. */
  type: z.enum([
    'stopall',
    'startall',
    'vzstart',
    'vzstop',
    'vzshutdown',
    'vzreboot',
    'qmstart',
    'qmstop',
    'qmshutdown',
    'qmreboot',
  ]),
  vmid: z.number().int().nullable(),
  user: z.string(),
  startedAt: z.number(),
  /** null: under way, or its node died in the middle of it. */
  endedAt: z.number().nullable(),
  ok: z.boolean(),
  /** As `GuestDetail.lastTask`. */
  ours: z.boolean().optional(),
});
export type PowerTask = z.infer<typeof PowerTask>;

export const ClusterView = z.object({
  cluster: z.string(),
  at: z.number(),
  endpoints: z.array(EndpointView),
  /**
   * The quorate endpoint that the rest was read from, or the one that is left alone; null: there is none, and the
   * lists are empty.
   */
  via: z.string().nullable(),
  /** The cluster is not quorate, but all that is listed is as it was with quorum. */
  leftAlone: SurvivingNode.optional(),
  /** With `via: null`: one of two nodes has booted, and waits for the other one. */
  bootedAlone: BootedAlone.optional(),
  /** Current copies that the state has recorded and this view lacks; absent: none. */
  outdated: z.array(OutdatedEntry).optional(),
  /** Whether a QDevice votes. Read only while one of an even number of nodes is offline. */
  hasQdevice: z.boolean().optional(),
  /** The runner is on one of two nodes, the other node is silent, and no QDevice says which of them is dead. */
  runnerOnOne: z.literal(true).optional(),
  /** With `via: null`: the whole cluster is silent, and `nodes` and `guests` are as they were at this time. */
  remembered: z.number().optional(),
  /** With `remembered`: the node is one of a pair. */
  pair: PairView.optional(),
  version: z.string().nullable(),
  standalone: z.boolean(),
  quorate: z.boolean(),
  nodes: z.array(NodeView),
  guests: z.array(GuestView),
  storages: z.array(StorageView),
  ha: z.array(HaEntry),
  haGroups: z.array(HaGroup),
  /** Only read from clusters with 9.x. */
  haRules: z.array(HaRule).default([]),
  /**
   * HA is disarmed with `resource-mode=ignore` (9.1), so guests with an HA entry start with their node all the same.
   */
  haIgnoresEntries: z.boolean().optional(),
  /** Why the HA entries could not be read, in which case missing ones prove nothing; undefined: they were read. */
  haProblem: z.string().optional(),
  /**
   * The HA manager's own state, read only where a fence is `ha-watchdog`. `masterAt`: when the manager wrote it,
   * epoch ms by its own clock.
   */
  lrms: z
    .object({ masterAt: z.number().nullable(), words: z.array(LrmStatus) })
    .nullable()
    .default(null),
  /** Whether the token may write HA entries (Sys.Console on `/`); null: not read. */
  mayGuard: z.boolean().nullable(),
  /**
   * Nodes with a fence, where a root shell can write configs: once these nodes are off, the shell keeps their
   * originals down. Undefined: not read.
   */
  offByShell: z.array(z.string()).optional(),
  /** Whether the token has Sys.Modify on `/`, which a restore of a privileged container needs; null: not read. */
  maySysModify: z.boolean().nullable(),
  /**
   * Whether the token has VM.Config.Disk on `/vms`, which a restore that names its mount points needs; null: not
   * read.
   */
  mayNameDisks: z.boolean().nullable().default(null),
  /** The paths on which the token has Mapping.Use; undefined: not read. */
  mappingGrants: z.array(z.string()).optional(),
  /** The token lacks VM.Config.Network on `/vms`, which a restore onto another bridge needs. Absent: it has it, or unknown. */
  lacksNetworkPrivilege: z.literal(true).optional(),
  /** Lineage lines of all guests tagged `proxwarden`, and where they were found. */
  lineages: z.array(
    z.object({ node: z.string(), vmid: z.number().int(), type: GuestKind.optional(), line: Lineage }),
  ),
  /** Guests tagged `proxwarden` whose config could not be read (their node is down). */
  unread: z.array(z.object({ node: z.string(), vmid: z.number().int() })),
  details: z.array(GuestDetail),
  /** Standbys on nodes that answer, of containers that are in trouble or looked at closely; undefined: not read. */
  standbys: z.array(ObservedStandby).optional(),
  fences: z.array(FenceStatus),
  /** Tasks of the nodes that failing containers are on; undefined: not read. */
  powerTasks: z.array(PowerTask).optional(),
  /** Backups under way on nodes that a container may be moved away from. `guest`: its vmid; empty: a job of several. */
  dumps: z.array(z.object({ node: z.string(), guest: z.string() })).optional(),
  /**
   * Guests in `details` that a backup has locked. `cut`: no backup runs on their node any more, so the lock stays.
   */
  backupLocks: z.array(z.object({ node: z.string(), vmid: z.number().int(), cut: z.boolean() })).optional(),
  /**
   * MAC addresses of containers whose node is silent and which are missing in the state, read from configs in the
   * cluster's file system.
   */
  silentConfigs: z
    .array(z.object({ node: z.string(), vmid: z.number().int(), macs: z.array(z.string()) }))
    .optional(),
  /**
   * Containers on silent nodes that have onboot=0, as a root shell read right before a start; undefined: not read.
   */
  onbootOff: z.array(z.object({ node: z.string(), vmid: z.number().int() })).optional(),
  /** Why the view is incomplete, in sentences. */
  problems: z.array(z.string()),
});
export type ClusterView = z.infer<typeof ClusterView>;

export const Observation = z.object({
  /** Version 1 lacked much of what decisions need now. */
  version: z.literal(2),
  at: z.number(),
  inventory: z.string(),
  canaries: z.array(ProbeResult),
  /** By container name. */
  probes: z.record(z.string(), z.array(ProbeResult)),
  clusters: z.record(z.string(), ClusterView),
  /** Only backups of containers in trouble. */
  backups: z.array(BackupView),
  /** Backup storages that could not be listed, and why; `backups` has none of theirs. Absent: all were listed. */
  unlisted: z.array(z.object({ cluster: z.string(), storage: z.string(), why: z.string() })).optional(),
});
export type Observation = z.infer<typeof Observation>;
