/** An operation as its journal has it, and as people are told of it. */
import * as z from 'zod';
import { FailoverAction, Copy } from './decision.ts';
import { guestLabel, GuestKind } from './cluster/guest-kind.ts';
import { DrillResult } from './copies/drill.ts';
import { Rehearsal } from './rehearsal.ts';

/** Who executes an operation. A dead owner's operation is resumed by the next run. */
export const Lease = z.object({
  host: z.string(),
  pid: z.number().int(),
  /** Start time of the process (clock ticks since boot, from /proc), so that a reused pid isn't taken for it. */
  started: z.string().nullable(),
  heartbeatAt: z.number(),
});
export type Lease = z.infer<typeof Lease>;

/** An asynchronous PVE task of a step. `upid` null: the request may or may not have reached the server. */
export const TaskRecord = z.object({
  node: z.string(),
  type: z.string(),
  vmid: z.number().int(),
  /** The kind of guest that the task is about; absent: a container. */
  guest: GuestKind.optional(),
  requestedAt: z.number(),
  /**
   * UPIDs of tasks of that vmid and type from before the request. They tell our task from the others, whatever the
   * clocks say.
   */
  before: z.array(z.string()),
  upid: z.string().nullable(),
  exitstatus: z.string().nullable(),
  /** A restore was seen running. One that loses its vmid to another host's restore fails at once. */
  ran: z.literal(true).optional(),
  /** The task's user, if it isn't the token's own: `root@pam`, for a task that was asked for over a shell. */
  owner: z.string().optional(),
  /**
   * When the task was seen to have ended, the storage of its archive, and the archive's size. Estimates are made of
   * these.
   */
  endedAt: z.number().optional(),
  storage: z.string().optional(),
  bytes: z.number().optional(),
});
export type TaskRecord = z.infer<typeof TaskRecord>;

/** `vzdump of CT 101 on pve1`. */
export function taskName({ type, vmid, guest, node }: TaskRecord): string {
  return `${type} of ${guestLabel({ vmid, type: guest })} on ${node}`;
}

export const StepRecord = z.object({
  name: z.string(),
  status: z.enum(['started', 'done', 'failed', 'undone']),
  startedAt: z.number(),
  endedAt: z.number().nullable(),
  /** A sentence: the result, or why the step failed. */
  note: z.string(),
  /**
   * How a completed step differs from an ordinary success; read it through step-note.ts. `skipped`: it had nothing to do.
   * `kept`: the copy was not deleted. `only-runs`: the copy stayed up, and no service was checked.
   */
  result: z.enum(['warning', 'skipped', 'kept', 'only-runs']).optional(),
  task: TaskRecord.nullable(),
});
export type StepRecord = z.infer<typeof StepRecord>;

/** Why something is being taken back. `cause` decides what comes next, also after a cut. */
export const RollbackCause = z.object({
  cause: z.string(),
  kind: z.enum(['cancelled', 'blocked', 'failed', 'answers', 'person']),
});
export type RollbackCause = z.infer<typeof RollbackCause>;

export const Operation = z.object({
  /**
   * 2: an operation on a virtual machine. Versions without virtual machines leave its journal alone, since they don't
   * know the format.
   */
  version: z.union([z.literal(1), z.literal(2)]),
  id: z.string(),
  kind: z.enum([
    'failover',
    'backup',
    'prune',
    'restore',
    'start',
    'restart',
    'reconcile',
    'cleanup',
    'drill',
    'standby',
    'rehearsal',
  ]),
  container: z.string(),
  createdAt: z.number(),
  endedAt: z.number().nullable(),
  /**
   * running: to be resumed when its owner is dead. cancelled: undone, and the original was left or put back. failed:
   * some of it could not be undone. error: a person has to decide.
   */
  status: z.enum(['running', 'done', 'cancelled', 'failed', 'error']),
  reason: z.string(),
  inventory: z.string(),
  /** The resolved inventory entry it started with (opaque here; model/inventory/protected-guest-schema.ts reads it back). */
  entry: z.unknown(),
  action: FailoverAction.nullable(),
  lease: Lease,
  /**
   * How often the operation was given to a process of its own since its last progress, and how many steps were done
   * then.
   */
  handedOver: z.object({ times: z.number().int(), done: z.number().int() }).optional(),
  /** How many targets have been tried. It is set to the maximum when no other target is to be tried. */
  attempt: z.number().int(),
  steps: z.array(StepRecord),
  /** Values that steps leave for later ones. Each is set by one step; see act/steps. */
  data: z.object({
    target: z.object({ cluster: z.string(), node: z.string() }).nullable(),
    volid: z.string().nullable(),
    backupAt: z.number().nullable(),
    /** Bytes of the backup's archive. */
    backupSize: z.number().nullable(),
    /**
     * The backup that was made of the stopped source. `whole`: the same backup, once it is known to hold all of the
     * source.
     */
    ownBackup: z.string().optional(),
    whole: z.string().optional(),
    /** A backup in which restores have broken off, and their tasks; absent: there is none. */
    unreadable: z.object({ volid: z.string(), upids: z.array(z.string()) }).optional(),
    /** We have set `protected` on that volid and have to lift it. */
    weProtected: z.boolean(),
    /** The original's onboot before we touched it. */
    onboot: z.boolean().nullable(),
    weStopped: z.boolean(),
    guard: z.object({ sid: z.string(), group: z.string() }).nullable(),
    /**
     * We have asked to move the original's config aside, from and to these paths below /etc/pve; null: it is where it
     * was.
     */
    moved: z
      .object({ from: z.string(), to: z.string(), sha1: z.string(), askedAt: z.number() })
      .nullable()
      .default(null),
    /** The kind of guest that the operation is about. */
    type: GuestKind.optional(),
    /** The vmid of the copy that is being made; null: as the action says. */
    vmid: z.number().int().nullable().default(null),
    /**
     * The operation has its place among the restores that run at the same time (journals of an earlier version: from
     * their beginning).
     */
    turn: z.boolean().default(true),
    /** The copy exists (its restore has ended well). */
    restored: z.boolean(),
    /** The latest time at which a standby became the copy; absent: none has. */
    takenAt: z.number().optional(),
    /** The start of that standby's last test, which does not count as a start. */
    tested: z.string().optional(),
    /** The standby could not be used, so the backup is restored. */
    standbyGone: z.literal(true).optional(),
    startAsked: z.boolean(),
    /** vmids of earlier attempts whose copies are kept: stopped after they did not answer, or on a node that is silent. */
    started: z.array(z.number().int()),
    /** The copy whose start was asked for last: where the container lives when it has been verified. */
    live: z
      .object({
        vmid: z.number().int(),
        epoch: z.number().int(),
        /**
         * From when on backups of the copy are its own, as its lineage line says; journals of an earlier version lack
         * it.
         */
        since: z.number().optional(),
      })
      .nullable(),
    /**
     * For a failover that was undone after copies had been started: the original, with an epoch above theirs. Null:
     * not so.
     */
    back: Copy.nullable().default(null),
    /** The incarnation that is started or restarted in place. */
    inPlace: Copy.nullable(),
    /** Why the operation is being undone; null: it goes forward. */
    undoing: RollbackCause.nullable(),
    /** Why the present attempt has failed, while its copy is being cleared away; null: it hasn't failed. */
    failed: RollbackCause.nullable().default(null),
    /**
     * How long the operation should take, by earlier ones, and whether the service answers by then; absent: nobody
     * knows.
     */
    expected: z.object({ ms: z.number(), answers: z.boolean() }).optional(),
    detectedAt: z.number().nullable(),
    verifiedAt: z.number().nullable(),
    tried: z.array(z.string()),
    /**
     * How long (ms) the operation has only waited until it could go on or be undone, and when that was last noted;
     * absent: it has not waited.
     */
    waited: z.object({ ms: z.number(), at: z.number() }).optional(),
    /** For a new standby: the older ones that are deleted once the new one is whole. */
    old: z
      .array(
        z.object({
          cluster: z.string(),
          node: z.string(),
          vmid: z.number().int(),
          type: GuestKind.optional(),
          operation: z.string(),
        }),
      )
      .optional(),
    /** For a test of a standby: the operation that made the standby, which stays. */
    standbyOf: z.string().optional(),
    /** For a test of a virtual machine: the copy may have been asked in its own network, which has to be removed from the node. */
    apart: z.literal(true).optional(),
    /**
     * The remains of a test, a standby or a rehearsal can't be cleared up yet, and each run tries again. Nobody has
     * to wait for that.
     */
    left: z.literal(true).optional(),
    /** A sentence about the remains of a copy that only a person can delete. They stand in nobody's way. */
    remains: z.string().optional(),
    /** The vmid of the deleted copy whose disks `remains` names. */
    disksLeftBy: z.number().int().optional(),
    /** The result of a drill, known before its copy is deleted; absent: this is no drill, or it was called off. */
    drill: DrillResult.optional(),
    /** For a rehearsal: everything that has to be put back. */
    rehearsal: Rehearsal.optional(),
  }),
});
export type Operation = z.infer<typeof Operation>;

/** A line of events.ndjson. Only transitions are kept. */
export const EventRecord = z.object({
  /** Lines of version 1 lack it. */
  version: z.literal(1).optional(),
  at: z.number(),
  kind: z.string(),
  container: z.string().nullable(),
  text: z.string(),
  /**
   * For an outage that is told, or its end: when the outage began. Absent: the event is about something else, or of
   * an earlier version.
   */
  since: z.number().optional(),
  /** For the start of an outage: why the guest is down. Read it through `outageCause`. */
  cause: z.string().optional(),
  /** For the end of an outage: when the service first answered, which was some runs before people were told. */
  until: z.number().optional(),
});
export type EventRecord = z.infer<typeof EventRecord>;
