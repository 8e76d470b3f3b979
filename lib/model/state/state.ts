/**
 * The state that is kept between runs. The cluster is the source of truth about copies; the state only caches and
 * counts.
 */

import * as z from 'zod';
import { plainText } from '../../util/text.ts';
import type { FenceSuspicion } from '../cluster/fence-status.ts';
import { GuestKind } from '../cluster/guest-kind.ts';
import { HostSetting } from '../cluster/host-settings.ts';
import { NodeVersion } from '../cluster/node-version.ts';
import { MissedBy } from '../cluster/outdated-view.ts';
import { PairCheck } from '../cluster/pair.ts';
import { Replica } from '../cluster/replication.ts';
import { OffSince } from '../cluster/two-node.ts';
import { AbandonedCopy, type Attempts } from '../copies/abandoned-copy.ts';
import { Handover } from '../copies/handover.ts';
import { KnownGuest } from '../copies/known-guest.ts';
import { Lineage } from '../copies/lineage.ts';
import { Copy, Verdict } from '../decision.ts';
import { Activity } from './activity.ts';
import { Need } from './need.ts';
import { NetworkPosition } from './network-position.ts';
import { Outage } from './outage.ts';
import { OwnNode } from './own-node.ts';
import { Recovery } from './recovery.ts';
import { Release } from './release.ts';
import { StartHistory } from './start-history.ts';
import { Streak } from './streak.ts';
import { BootCheck, WatchdogRecord } from './watchdog.ts';

/** A copy's tags and lineage line (null: an original has none). */
const CachedCopy = z.object({
  readAt: z.number(),
  type: GuestKind.optional(),
  tags: z.array(z.string()).readonly(),
  line: Lineage.nullable(),
});

/** The last backup from before an outage, which ProxWarden protects from being pruned. */
export const PreOutageBackup = z.object({
  cluster: z.string(),
  volid: z.string(),
  /** Why the backup could not be protected, and whether its storage would delete it after the next backup. */
  refused: z.string().optional(),
  pruned: z.boolean().optional(),
  /** The protection is not set yet, for example because the snapshot is locked. Each run retries. */
  pending: z.literal(true).optional(),
  /** When the first check failed, as long as the guest has not been declared down. If it never is, the entry is released. */
  suspectedAt: z.number().optional(),
  /** Since when the service has responded again; absent: it does not. */
  mendedAt: z.number().optional(),
  /** The backup is no longer needed, so the next run removes its protection. */
  released: z.literal(true).optional(),
});
export type PreOutageBackup = z.infer<typeof PreOutageBackup>;

export const StoredGuestState = z.object({
  /** Consecutive unhealthy (healthy) runs, each at least half an interval apart. */
  failures: z.number().int().min(0),
  successes: z.number().int().min(0),
  /** When a count last changed; null: never. */
  countedAt: z.number().nullable(),
  /** Absent: not known. */
  streak: Streak.optional(),
  /** Absent: no start has been seen to take time. */
  starts: StartHistory.optional(),
  /** Fingerprints of the checks that have ever passed; absent: all of them, if the guest has been healthy. */
  passed: z.array(z.string()).optional(),
  activity: Activity.optional(),
  /** When the outage began, including inconclusive runs; null: the service responds, or is meant to be down. */
  firstFailureAt: z.number().nullable(),
  lastHealthyAt: z.number().nullable(),
  /** The outages of the last hour, however short (decide/health/outages.ts); absent: none. */
  outages: z.array(Outage).optional(),
  verdict: Verdict.nullable(),
  /** Who stopped the guest; null: nobody. Kept until a start is seen, even after its node has failed. */
  stoppedByHand: z.string().nullable().default(null),
  /** The copy that was stopped (`home/101@0`); null: the current one, in a state of an earlier version. */
  stoppedCopy: z.string().nullable().default(null),
  /** Since when the guest has been stopped manually, and when that was last reported. */
  stoppedSince: z.number().nullable().default(null),
  stoppedToldAt: z.number().nullable().default(null),
  /** The guest has reached the failure threshold, and not yet the recovery threshold. */
  down: z.boolean(),
  /** Since when the guest has been failing, as long as it is down. */
  downSince: z.number().nullable().default(null),
  /** When the guest was last restarted in place during the current outage. */
  restartedAt: z.number().nullable(),
  /** How many consecutive restarts, up to that one, were cancelled before Proxmox accepted a start; absent: none. */
  calledOff: z.number().int().optional(),
  lastFailoverAt: z.number().nullable(),
  /** When the guest's automatic failovers of the last 24 hours started; `ack` empties the list. */
  autoFailovers: z.array(z.number()).default([]),
  /**
   * The error state: why ProxWarden takes no action on the guest until `ack`. `whileAlive`: only until its node fails,
   * or its service recovers.
   */
  error: z
    .object({
      at: z.number(),
      reason: z.string(),
      operation: z.string(),
      whileAlive: z.literal(true).optional(),
    })
    .nullable(),
  /** How many consecutive failovers failed and were rolled back, and when the last one ended; null: none. */
  undone: z.object({ times: z.number().int(), at: z.number() }).nullable().default(null),
  current: Copy.nullable(),
  /** Read it with `missedBy()`, which also works after an earlier version has dropped it. */
  missedBy: MissedBy.optional(),
  /** While the current copy's config is lost: the file in which it was saved. */
  savedConfig: z.string().optional(),
  /** When that config was last seen lost; absent: it was not, or the copy has run since. */
  configLostAt: z.number().optional(),
  /** The epoch of the copy whose config ProxWarden has repaired. No operator has chosen that copy. */
  repairedEpoch: z.number().int().optional(),
  attempt: AbandonedCopy.nullable().default(null),
  earlierAttempts: z.array(AbandonedCopy).optional(),
  /** The last check of whether backup and replication jobs cover the current copy. `problem` includes the fix. */
  coverage: z
    .object({
      vmid: z.number().int(),
      at: z.number(),
      problem: z.string().nullable(),
      /** How many copies the guest had. A deletion makes the check due. */
      copies: z.number().int().optional(),
    })
    .nullable()
    .default(null),
  /** By `cluster/node/vmid` of a copy: when its node last reported onboot=0. Copies with onboot=1 are absent. */
  onbootOff: z.record(z.string(), z.number()).default({}),
  /** Two caches of earlier releases. Each poll empties them, so that such a release never finds them outdated. */
  resting: z.record(z.string(), CachedCopy).default({}),
  running: z.record(z.string(), CachedCopy).default({}),
  /** When the guest's older copies were last checked for removal (`cleanup`). */
  clearedAt: z.number().nullable().default(null),
  /** By the key of each old copy. Without an entry, the copy may have unique data once its task log is rotated. */
  handovers: z.object({ readAt: z.number(), copies: z.record(z.string(), Handover) }).optional(),
  /** When copies that only an operator may delete were last reported. */
  keptToldAt: z.number().nullable().default(null),
  /** Backups from before an outage, oldest first; absent: none. */
  kept: z.array(PreOutageBackup).optional(),
  /** A copy that has no backup yet, or only one on its own node, and when a run last tried to repeat the backup. */
  owedBackup: z
    .object({
      cluster: z.string(),
      vmid: z.number().int(),
      has: z.enum(['none', 'local']),
      triedAt: z.number().optional(),
    })
    .optional(),
  /** The guest had onboot=1 before a failover, and has not been seen with it since. */
  onbootOwed: z.boolean().default(false),
  /** The onboot before `autostart: proxwarden` turned it off, until it is on again. `unknown`: it was never seen on. */
  onbootBefore: z.enum(['on', 'unknown']).optional(),
  /** What identifies the guest and its copies (decide/copies/identity.ts); absent: not recorded yet. */
  known: KnownGuest.optional(),
  /** The entry that has this guest's vmid now, but is for another guest. */
  notRenamedTo: z.string().optional(),
  /** Digests of the root-only settings that the live guest has had; absent: none are saved. */
  rootSettings: z.array(z.string()).optional(),
  /** By epoch, the settings that the newest copy and its source run without. */
  leftOut: z.record(z.string(), z.array(HostSetting).readonly()).optional(),
  /** Facts about the current copy, read from its config while its node was online. */
  identity: z
    .object({
      cluster: z.string(),
      vmid: z.number().int(),
      macs: z.array(z.string()).readonly(),
      ips: z.array(z.string()).readonly(),
      /** The addresses that its checks contact, for a VM whose config names none. */
      asked: z.array(z.string()).optional(),
      onboot: z.boolean(),
      memMax: z.number().nullable(),
      /** Bytes that the guest used, from the cluster's resource list at the same time; null or undefined: not known. */
      memUsed: z.number().nullish(),
      /** Bytes in use on a container's root disk at the last poll that found it running; absent: not known. */
      diskUsed: z.number().optional(),
      readAt: z.number(),
    })
    .nullable(),
});
export type StoredGuestState = z.infer<typeof StoredGuestState>;

export type GuestState = Omit<StoredGuestState, 'attempt' | 'earlierAttempts'> & Attempts;

/** The last `stopall` of a node: it was shut down or rebooted, or its guests were stopped in bulk. */
export const NodeStop = z.object({
  /** By the node's own clock. */
  startedAt: z.number(),
  endedAt: z.number().nullable(),
  /** When this ProxWarden host first saw the task. */
  seenAt: z.number(),
  /** When the node was first seen offline after the task, and when it was first seen online again. */
  downAt: z.number().nullable(),
  backAt: z.number().nullable(),
});
export type NodeStop = z.infer<typeof NodeStop>;

/** The longest reason that an operator may give, in characters. */
const REASON_MAX = 300;
/** Text that is sanitized on reading, so that it can't imitate a line of ProxWarden's output. */
export const Reason = z.string().overwrite((text) => plainText(text, REASON_MAX));

/**
 * A pause or a maintenance. It applies as long as it is in the state; decide/suspensions.ts defines when it is removed.
 */
export const Suspension = z.object({
  since: z.number(),
  /** Null: until an operator ends it. */
  until: z.number().nullable(),
  by: z.string(),
  reason: Reason,
});
export type Suspension = z.infer<typeof Suspension>;

export const StoredState = z.object({
  version: z.literal(1),
  lastRunAt: z.number().nullable(),
  /** Set by a confirmation that leaves the work to the service, which then runs at once. */
  runRequestedAt: z.number().optional(),
  /** The times of the latest runs, oldest first. They show the actual interval. */
  recentRuns: z.array(z.number()).default([]),
  /** The interval of polls between runs, ms; absent: there are none. */
  everyMs: z.number().optional(),
  /** By host: when check-and-failover last ran there. Except on pmxcfs, entries expire after a week. */
  runners: z.record(z.string(), z.number()).default({}),
  /** By node, on pmxcfs. Read it with `releaseOn()`, since 0.1.0 keeps an entry without updating it. */
  releases: z.record(z.string(), Release).optional(),
  ownNode: OwnNode.optional(),
  /** Since when the whole view has been inconclusive, and whether that has been reported. */
  inconclusive: z.object({ since: z.number(), told: z.boolean() }).nullable(),
  containers: z.record(z.string(), StoredGuestState),
  /** Each cluster as it was last seen. This is all that is known once it stops responding. */
  clusters: z
    .record(
      z.string(),
      z.object({
        at: z.number(),
        standalone: z.boolean(),
        nodes: z.array(
          z.object({
            name: z.string(),
            ip: z.string().nullable(),
            /** The endpoint at which the node last responded, if that is neither its name nor its cluster address. */
            endpoint: z.string().optional(),
          }),
        ),
        /**
         * `booted`: the boot time (epoch ms, its own clock) of each node that was online when the cluster last had
         * quorum. `at`: the time of that quorum, or when the surviving node was last seen since. Only where votes may
         * be lowered.
         */
        quorum: z.object({ at: z.number(), booted: z.record(z.string(), z.number()) }).optional(),
        /** For two nodes of which one had quorum alone: the record that the other one has been off since then. */
        otherOff: OffSince.optional(),
        /** Whether a QDevice votes; absent: not known. Kept only while a node is offline. */
        hasQdevice: z.boolean().optional(),
        /** For a stand-alone node: the first and the last of the consecutive runs in which it did not respond. */
        silent: z.object({ since: z.number(), at: z.number() }).optional(),
      }),
    )
    .default({}),
  /** By `cluster/node`: an operator's confirmation that the node is off. */
  fenceConfirmed: z.record(z.string(), z.object({ at: z.number(), by: z.string() })),
  /** Requested recoveries with guests whose failover may not have begun (act/run/recoveries.ts). */
  recoveries: z.array(Recovery).optional(),
  /** By `cluster/node`: when an operator declined the failover of its guests. That applies until it responds. */
  failoverDeclinedAt: z.record(z.string(), z.number()).optional(),
  /** By `cluster/node`: when ProxWarden last powered the node on. That voids earlier requests for a failover. */
  poweredOnAt: z.record(z.string(), z.number()).optional(),
  /** By `cluster/node`: its last power cycle. Until that is done, its "off" is no proof. */
  powerCycles: z.record(z.string(), z.object({ at: z.number(), isDone: z.boolean() })).optional(),
  /** By `cluster/node`: when a node was last seen online. */
  lastSeenOnline: z.record(z.string(), z.number()),
  /** By `cluster/node`: the replicas of the node's guests, and when they were last read. */
  replicas: z.record(z.string(), z.object({ readAt: z.number(), found: z.array(Replica) })).optional(),
  /** By `cluster/storage`: the interval of the frequent backup job that writes there, as of the last daily check. */
  frequentJobs: z.record(z.string(), z.number()).optional(),
  /** When a run last listed the backups of those jobs. */
  backupsListedAt: z.number().optional(),
  /** By canary: when its UPS last reported that it is on battery. */
  batteries: z.record(z.string(), z.number()).optional(),
  /**
   * By cluster whose canaries are all on the internet: whether the cluster proves that the local network works
   * (act/run/network-position.ts).
   */
  outside: z.record(z.string(), NetworkPosition).optional(),
  /** Canaries whose names resolved to an internet address at the last successful lookup. */
  namesOutside: z.array(z.string()).optional(),
  /**
   * By `cluster/node`: its Proxmox VE version, its time zone, and when they were read. A failed node can't be queried.
   */
  nodeVersions: z.record(z.string(), NodeVersion).default({}),
  /** By `cluster/node`: the first and the last of the consecutive runs in which the node did not respond. */
  silent: z.record(z.string(), z.object({ since: z.number(), at: z.number() })).default({}),
  /**
   * By `cluster/node`: when the node last recovered after not responding (`at`), and after an outage that was not a
   * deliberate shutdown (`outageAt`). Absent: it has always responded since this has been recorded.
   */
  returned: z.record(z.string(), z.object({ at: z.number(), outageAt: z.number().optional() })).optional(),
  /** By `cluster/node`. */
  nodeStops: z.record(z.string(), NodeStop).default({}),
  /** When a fence was last used, and which nodes were online right before (the peer in a pair as `cluster/node`). */
  fenced: z.record(
    z.string(),
    z.object({
      at: z.number(),
      othersOnline: z.array(z.string()),
      /** How many consecutive runs, in one outage, failed to power the node off. */
      failed: z.number().int().optional(),
      /** When the node was read back as off after that; absent: it wasn't, or it has been powered on since. */
      offAt: z.number().optional(),
      /** The guest whose failover is fencing the node now, and until when the others wait for it. */
      trying: z.object({ container: z.string(), until: z.number() }).optional(),
    }),
  ),
  /** By `cluster/node`, then by a fence's fingerprint: when that fence was last seen to take the node down. */
  takesDown: z.record(z.string(), z.record(z.string(), z.number())).default({}),
  /** By `cluster/node`: the last daily check of a pair's node. Without one, the node is not fenced. */
  pairChecks: z.record(z.string(), PairCheck).optional(),
  /** By `cluster/node`: armed watchdogs of the HA manager (decide/nodes/watchdog.ts). */
  watchdogs: z.record(z.string(), WatchdogRecord).default({}),
  /** By `cluster/node`, for nodes with a sentinel. */
  bootChecks: z.record(z.string(), BootCheck).optional(),
  /** By cluster with watchdog fencing: the online nodes whose loss would cost the quorum. */
  neededVoters: z.record(z.string(), z.array(z.string())).optional(),
  /** Starts of automatic failovers within the last hour. */
  failovers: z.array(z.number()),
  /**
   * Those of them from a node (`cluster/node`) that had been proven off. All failovers from one node count as one for
   * the limits.
   */
  failoversOff: z.array(z.object({ at: z.number(), container: z.string(), node: z.string() })).optional(),
  /**
   * By name: the resolved entries (as in a journal) of guests that have been failed over. They are kept when the
   * inventory no longer names them: see decide/copies/removed-guests.ts.
   */
  followed: z.record(z.string(), z.unknown()).default({}),
  /** By name: guests for which an operator has run `forget`, with their highest epoch at that time. */
  forgotten: z.record(z.string(), z.object({ at: z.number(), epoch: z.number().int() })).default({}),
  /** By cluster: the existing guests that have been in the inventory, and those that were announced as unprotected. */
  knownVmids: z
    .record(
      z.string(),
      z.object({
        listed: z.array(z.number()),
        announced: z.array(z.number()),
        /** All guests at the last poll. */
        seen: z.array(z.number()).optional(),
      }),
    )
    .optional(),
  /** The latest changes of guests' names, oldest first (state/rename.ts). */
  renames: z.array(z.object({ at: z.number(), from: z.string(), to: z.string() })).optional(),
  /** While everything is paused, ProxWarden does nothing automatically. */
  paused: Suspension.nullable().default(null),
  /** Maintenance, by guest name or `cluster/node`. */
  maintenance: z.record(z.string(), Suspension).default({}),
  /** By archive (a volid without its storage): backups of which two restores have aborted, and why. */
  damagedBackups: z.record(z.string(), z.object({ at: z.number(), why: z.string() })).default({}),
  /**
   * By archive: the nodes (`cluster/node`) that failed twice to read it while no other node or backup could be tried.
   */
  unreadableBackups: z
    .record(z.string(), z.object({ at: z.number(), nodes: z.array(z.string()) }))
    .optional(),
  /** The last notification about each subject, so that only changes are reported. */
  told: z.record(z.string(), z.string()),
  /** When a run last looked for backups that no longer need protection. */
  releasedAt: z.number().optional(),
  /**
   * The daily readiness check: when it was last due, and what would block failovers if a node failed. Null: no run yet.
   */
  ahead: z
    .object({
      at: z.number(),
      found: z.array(
        z.object({
          key: z.string(),
          title: z.string().default('ProxWarden requires action'),
          text: z.string(),
          guests: z.array(z.string()).optional(),
          /** The last check could neither see the problem nor rule it out. */
          isUnknown: z.literal(true).optional(),
        }),
      ),
      /** The outcome for each guest if its node fails, as `doctor` reports it; absent: not checked yet. */
      ifNodeDies: z.record(z.string(), z.enum(['automatic', 'by-hand', 'nothing', 'blocked'])).optional(),
      /** What existed at that time (decide/setup-marks.ts). */
      marks: z.array(z.string()).optional(),
    })
    .nullable()
    .default(null),
  /** Kept outside `ahead`, where earlier releases would drop it. */
  dailyCheck: z
    .object({
      /** When a host began the check that has not ended yet. */
      claimedAt: z.number().optional(),
      /** The time from `ahead.at` until the check is repeated because of its result. */
      recheckMs: z.number().optional(),
      /** Since when reads have failed in every check. */
      incompleteSince: z.number().optional(),
    })
    .optional(),
  /** The digest of the synced inventory with which the daily check last ran. */
  checkedInventory: z.string().optional(),
  /** When an operator confirmed that a test of the target `proxmox` had arrived. */
  proxmoxTestedAt: z.number().optional(),
  /** Problems that require action, by subject. */
  needs: z.record(z.string(), Need).default({}),
  /** By host: the alert that its runs fail. It is not in `needs`, where any other host's run would resolve it. */
  failedRuns: z.record(z.string(), Need).optional(),
});
export type StoredState = z.infer<typeof StoredState>;

/** The state as the store returns it. state/legacy.ts stores the additional fields inside the others. */
export interface State extends Omit<StoredState, 'containers'> {
  containers: Record<string, GuestState>;
  /** By guest: the volids of its kept archives that are still protected (model/copies/kept-archive.ts). */
  keptArchives: Record<string, string[]>;
  /** By archive: when it became a kept archive. No failover restores it, even after its notes were replaced. */
  replacedOriginals: Record<string, number>;
  /** By `cluster/node`. */
  suspectFences: Record<string, FenceSuspicion>;
}
