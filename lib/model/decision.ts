/** The conclusions from an observation: copies, verdicts, proofs, gates, decisions, plans. */
import * as z from 'zod';
import type { GateName } from './gate-rules.ts';
import { GuestKind } from './cluster/guest-kind.ts';
import type { INTERNAL } from './internal.ts';
import { SurvivingNode } from './cluster/two-node.ts';

/** A copy of a container in a cluster. */
export const Copy = z.object({
  cluster: z.string(),
  node: z.string(),
  vmid: z.number().int(),
  epoch: z.number().int(),
  type: GuestKind.optional(),
  phase: z.enum(['original', 'restored', 'live']),
  /** When the copy came into being; 0 for the original. */
  since: z.number(),
  operation: z.string().nullable(),
  /**
   * This copy took over again from copies that were given up. `was`: what it ran as before; backups of that time are
   * its own.
   */
  was: z.object({ epoch: z.number().int(), since: z.number() }).optional(),
  /**
   * The volid of the backup that it was restored from. Absent: it was not restored, or an earlier version wrote this.
   */
  source: z.string().optional(),
  /**
   * The copy was given up before its start, and waits until the container answers again. Only a failover that takes
   * it over starts it.
   */
  kept: z.literal(true).optional(),
});
export type Copy = z.infer<typeof Copy>;

export const Verdict = z.object({
  kind: z.enum(['healthy', 'unhealthy', 'stopped-by-hand', 'inconclusive']),
  reason: z.string(),
  /** For `stopped-by-hand`: the node was shut down or rebooted, and failures count from this time on (epoch ms). */
  until: z.number().optional(),
});
export type Verdict = z.infer<typeof Verdict> & {
  readonly [INTERNAL]?: {
    /** For `inconclusive`: why the failed checks do not count, without the checks themselves. */
    readonly doubt?: string;
    /** For `unhealthy`: the guest's node, which its cluster reports as offline. */
    readonly offlineNode?: string;
  };
};

export type ProofLevel = 0 | 1 | 2 | 3;
export interface Proof {
  /** The row of the truth table (proof.ts) that decided. */
  readonly row: string;
  readonly level: ProofLevel;
  /** The facts that the level rests on. */
  readonly rests: readonly string[];
  /** The steps that would raise the level. */
  readonly raise: readonly string[];
}

/** A condition of a decision. `flip` is the smallest change that would turn it. */
const StoredGate = z.object({
  /** Not the union of names: a plan of another version may have other gates. */
  gate: z.string(),
  ok: z.boolean(),
  evidence: z.string(),
  flip: z.string().nullable(),
  /** How sure it is that a copy is off, for gates that ask that. */
  level: z.number().int().optional(),
  /** The gate passes by itself after a while. */
  waits: z.literal(true).optional(),
  /** The gate passes once an operator confirms that this node (`cluster/node`) is powered off. */
  confirms: z.string().optional(),
});
export interface Gate extends z.infer<typeof StoredGate> {
  gate: GateName;
  readonly [INTERNAL]?: {
    /** For a failed `proof`: the copy that is not proven off, and the result without its evidence. */
    readonly unproven?: { readonly copy: Copy; readonly summary: string };
    /** For a failed `backup`: the backup that an operator could accept, as `flip` advises. */
    readonly acceptable?: NonNullable<FailoverRequest['backup']>;
    /** The evidence for alerts, if it differs: proof levels are only for `decide --explain`. */
    readonly plainEvidence?: string;
  };
}

/** The room that a copy takes on its target, and the storage that its backup is read from. */
export const ResourceDemand = z.object({
  /** Bytes; null: not known. */
  memory: z.number().nullable(),
  /** Bytes that the container used when it was last seen to run; null or undefined: not known. */
  memoryUsed: z.number().nullish(),
  /** Bytes by storage of the target: the size that its disks may grow to. */
  disks: z.record(z.string(), z.number()),
  /**
   * By storage of the first target: the bytes that the restore is known to write, and the storage's use at which it begins,
   * after the restores that were decided earlier. Absent: not known.
   */
  needs: z
    .record(z.string(), z.object({ bytes: z.number(), node: z.string(), usedBefore: z.number() }))
    .optional(),
  /** Storage of the backups, in the source's cluster. */
  backups: z.string(),
});
export type ResourceDemand = z.infer<typeof ResourceDemand>;

/**
 * A container that comes home gets its own vmid again, if that is free or belongs to a retired copy that holds
 * nothing of its own.
 */
export const OwnVmid = z.object({
  /** The retired copy that is replaced; null: the vmid is free. */
  over: Copy.nullable(),
});
export type OwnVmid = z.infer<typeof OwnVmid>;

/** A failover in every detail. `failover --plan ID` executes it only if all of this is unchanged. */
export const FailoverAction = z.object({
  container: z.string(),
  mode: z.enum(['automatic', 'by-hand', 'planned']),
  from: Copy,
  target: z.object({ cluster: z.string(), node: z.string() }),
  /** Further targets, tried in order when the first fails. */
  alternatives: z.array(z.object({ cluster: z.string(), node: z.string() })),
  vmid: z.number().int(),
  epoch: z.number().int(),
  /** null: a fresh backup of the living source is made first and used. */
  volid: z.string().nullable(),
  backupAt: z.number().nullable(),
  /** The source's node answers, so the source can be stopped and backed up. Else its node is dead. */
  sourceAlive: z.boolean(),
  /** Nodes (`cluster/node`) that will be powered off first; empty: the proof is there already. */
  fence: z.array(z.string()),
  /** `node` has no quorum without `other`, and gets it when the votes that it expects are lowered. */
  lowerVotes: SurvivingNode.optional(),
  /** How the original is kept from starting again. */
  retire: z.enum([
    'onboot-off',
    'ha-guard',
    'risk-accepted',
    // Only in journals of an earlier version: the guard on 9.x, which did not count yet.
    'risk-and-guard',
    'onboot-known-off',
    'config-moved',
    'nothing-to-do',
  ]),
  /** A planned move of a stopped container: restored, not started. Who stopped it decides whether it may be started later. */
  stopped: z.enum(['by-hand', 'by-itself']).optional(),
  /** The view is outdated and lacks `from`. It takes this older copy for the current one, so that is stopped first. */
  stopsOlder: Copy.optional(),
  /** `vmid` is the container's own. */
  ownVmid: OwnVmid.optional(),
  /**
   * This standby on the target is started instead of restoring `volid`, from which it was made; absent: there is no
   * standby.
   */
  standby: z.object({ vmid: z.number().int(), node: z.string(), volid: z.string() }).optional(),
  /**
   * A copy with that vmid, kept by an earlier failover: it is started if it holds `volid`, else it makes room.
   * Absent: there is none.
   */
  kept: Copy.optional(),
  /** Reserved while the failover is under way. Journals of an earlier version lack it. */
  takes: ResourceDemand.optional(),
  /** A person asked for several failovers at once, so this one waits for its turn as automatic ones do. */
  inTurn: z.literal(true).optional(),
});
export type FailoverAction = z.infer<typeof FailoverAction>;

const StoredDecision = z.object({
  container: z.string(),
  kind: z.enum(['none', 'wait', 'start', 'restart', 'failover', 'blocked']),
  /** The reason, in a sentence. */
  why: z.string(),
  verdict: Verdict,
  current: Copy.nullable(),
  gates: z.array(StoredGate),
  /** Rejected nodes and backups, each with its reason. */
  rejected: z.array(z.object({ what: z.string(), why: z.string() })),
  action: FailoverAction.nullable(),
});
export type StoredDecision = z.infer<typeof StoredDecision>;
export interface Decision extends StoredDecision {
  verdict: Verdict;
  gates: Gate[];
  /** `stoppedBy`: the failed gate that `why` quotes. */
  readonly [INTERNAL]?: { readonly stoppedBy: Gate };
}

/**
 * A person's request for a failover. It stands in for the verdict, the counts and the automatic gates, never for the
 * other gates.
 */
export const FailoverRequest = z.object({
  container: z.string(),
  mode: z.enum(['by-hand', 'planned']),
  to: z.object({ cluster: z.string(), node: z.string() }).optional(),
  backup: z.object({ volid: z.string(), acceptAgeMs: z.number() }).optional(),
  /** The container comes home and can have its own vmid there. This is looked up right before the decision. */
  ownVmid: OwnVmid.optional(),
  /** The person who asks knows that everything is paused. */
  despitePause: z.boolean().optional(),
});
export type FailoverRequest = z.infer<typeof FailoverRequest>;

export const Plan = z.object({
  version: z.literal(1),
  /** Hash of the actions and the things that they change, without times. */
  id: z.string(),
  at: z.number(),
  expiresAt: z.number(),
  inventory: z.string(),
  decisions: z.array(StoredDecision),
  /**
   * The request that the plan was made for; undefined: the plan has the actions that are due by themselves. An older
   * version takes every plan for one of those, and so finds this one stale.
   */
  request: FailoverRequest.optional(),
  /** The requests of a plan for several containers. */
  requests: z.array(FailoverRequest).optional(),
});
export type Plan = z.infer<typeof Plan>;
