/** The names of all gates, and what follows when each one fails. */

/**
 * What a gate can block:
 * - `move`: an automatic failover.
 * - `restart`: the one attempt in place that precedes it, whether the guest hangs or has stopped.
 * - `start`: a start of a failed guest that has stopped, also a repeated one.
 * - `start-at-once`: a start that waits for no failure, such as after a boot.
 * - `by-hand`: a requested failover or failback.
 */
export type GateAction = (typeof EVERYTHING)[number];

export interface GateRule {
  /** What it blocks when it fails, provided that the decision on that action checks it. */
  readonly blocks: readonly GateAction[];
  /** It passes with time, so any other failed gate is reported in its place. */
  readonly expires?: true;
  /** A move is not due, or would not help, so `doctor` and `audit` advise no manual one. */
  readonly discouragesMove?: true;
  /** The gates of the move can be checked although it has failed, so a refusal names those too. */
  readonly isIndependent?: true;
  /** An operator has set it, so `doctor` also predicts the outcome without it. */
  readonly isSuspension?: true;
  /** The guest is in the error state until `proxwarden ack`. */
  readonly isErrorState?: true;
  /** It has a dedicated alert, so the guest is left out of the alert about its failed node. */
  readonly hasOwnAlert?: true;
  /** The daily check does not warn about it: it is reported in another way, or passes with time. */
  readonly skipsDailyWarning?: true;
  /** A prediction shows its advice, unless that has a dangerous step. Other advice assumes a real failure. */
  readonly helpsInAdvance?: true;
}

const AUTOMATIC = ['move', 'restart', 'start'] as const;
const EVERYTHING = [...AUTOMATIC, 'start-at-once', 'by-hand'] as const;
const MOVES = ['move', 'by-hand'] as const;

/** Each comment says when the gate passes. The manual lists them in this order. */
const RULES = {
  // Brakes and the inventory. A manual failover heeds only the maintenance of a node that it would fence.
  /** The guest has `mode: protect`. */
  mode: { blocks: EVERYTHING, helpsInAdvance: true },
  /** ProxWarden is not paused. */
  pause: {
    blocks: EVERYTHING,
    isSuspension: true,
    hasOwnAlert: true,
    isIndependent: true,
    helpsInAdvance: true,
  },
  /** No maintenance covers the guest, its node or a node to be fenced. */
  maintenance: { blocks: EVERYTHING, isSuspension: true, helpsInAdvance: true },
  /** The inventory is valid, or its errors do not affect the guest. */
  inventory: { blocks: EVERYTHING, hasOwnAlert: true, isIndependent: true, helpsInAdvance: true },

  // Automatic actions only.
  /** Automatic failover is on, and no operator has declined it. For a start or restart, `autoRestart` is enough. */
  auto: { blocks: AUTOMATIC },
  /** The guest is not in the error state. */
  error: {
    blocks: [...AUTOMATIC, 'start-at-once'],
    isErrorState: true,
    skipsDailyWarning: true,
    helpsInAdvance: true,
  },
  /** `failover.cooldown` has passed since the last failover. */
  cooldown: { blocks: ['move'], expires: true, skipsDailyWarning: true },
  /** The guest has not reached `failover.maxPerDay`. */
  flapping: { blocks: ['move', 'restart'], isErrorState: true, skipsDailyWarning: true },
  /** Earlier unsuccessful failovers allow another attempt. */
  retry: { blocks: ['move', 'restart'], skipsDailyWarning: true },
  /** The `limits` per run and per hour allow another failover. */
  limits: { blocks: ['move'], expires: true, skipsDailyWarning: true },
  /** No UPS of the cluster is on battery. */
  battery: { blocks: AUTOMATIC },
  /** Neither the guest nor its node may still be booting. */
  boot: { blocks: AUTOMATIC },
  /** The task lists rule out a manual stop. */
  tasks: { blocks: [...AUTOMATIC, 'start-at-once'], skipsDailyWarning: true },
  /** At least half of the nodes are online. */
  nodes: { blocks: AUTOMATIC },

  // A move is not due yet, or would not help.
  /** The grace period, and any time for a start or update, is over. */
  grace: { blocks: AUTOMATIC, discouragesMove: true },
  /** The guest's dependencies are up. */
  needs: { blocks: AUTOMATIC, discouragesMove: true },
  /** A restart or a move could fix the failure. */
  answers: { blocks: AUTOMATIC, discouragesMove: true, helpsInAdvance: true },
  /** No other guest is restarted first. */
  order: { blocks: ['move', 'restart'], discouragesMove: true },
  /** The failover is not queued behind others. */
  turn: { blocks: ['move'], discouragesMove: true, skipsDailyWarning: true },

  // Safety: these apply to every action.
  /** In a mutual pair, this node is responsible for the guest. */
  instance: { blocks: EVERYTHING, helpsInAdvance: true },
  /** The cluster has quorum, or the failover can do without it. */
  quorum: { blocks: EVERYTHING },
  /** The inventory and the notes of the copies agree. */
  lineage: { blocks: EVERYTHING, helpsInAdvance: true },
  /** No operation has left an unfinished copy. */
  pending: { blocks: EVERYTHING, isIndependent: true, helpsInAdvance: true },
  /** No node has missed an earlier failover of the guest. */
  outdated: { blocks: EVERYTHING, helpsInAdvance: true },
  /** No copy runs without a config. */
  orphan: { blocks: EVERYTHING, isIndependent: true, helpsInAdvance: true },
  /** Proxmox HA does not manage the guest. */
  ha: { blocks: EVERYTHING, isIndependent: true, helpsInAdvance: true },
  /** The guest is not locked, hibernated or without disks. */
  lock: { blocks: EVERYTHING, isIndependent: true, helpsInAdvance: true },
  /** No unreachable cluster may contain a newer copy. */
  clusters: { blocks: EVERYTHING },

  // The failover itself. A restart needs `source` too, and a node whose backups fail gets no repeated `start`.
  /** The current copy may be stopped for the move, or its node has failed. */
  source: { blocks: [...AUTOMATIC, 'by-hand'], helpsInAdvance: true },
  /** Every existing copy is proven to be off, or will be stopped or fenced first. */
  proof: { blocks: EVERYTHING, helpsInAdvance: true },
  /** No old copy can start later, or you accept that risk. */
  return: { blocks: MOVES, helpsInAdvance: true },
  /** A usable backup exists, or can be created. */
  backup: { blocks: [...MOVES, 'start'], helpsInAdvance: true },
  /** No other backup occupies the source's node. */
  busy: { blocks: MOVES },
  /** The standby has the required data and settings. */
  standby: { blocks: MOVES, helpsInAdvance: true },
  /** Nothing in the guest's config prevents a restore. */
  restore: { blocks: MOVES, helpsInAdvance: true },
  /** A node can take the copy. */
  target: { blocks: MOVES, helpsInAdvance: true },
  /** For a failback, the guest is healthy or manually stopped. */
  home: { blocks: ['by-hand'] },
  /** For a failback, the guest can regain its vmid without an unaccepted loss. */
  vmid: { blocks: ['by-hand'], helpsInAdvance: true },
  /** The move has a target and a vmid. */
  action: { blocks: MOVES },

  // The deletion of old copies.
  /** For a cleanup, the guest has been moved. */
  current: { blocks: [] },
  /** For a cleanup, the current copy is healthy. */
  service: { blocks: [] },
  /** For a cleanup, the current copy is old enough. */
  age: { blocks: [] },
} as const satisfies Record<string, GateRule>;

export type GateName = keyof typeof RULES;

export function ruleOf({ gate }: { readonly gate: GateName }): GateRule {
  return RULES[gate];
}
