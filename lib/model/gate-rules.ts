/** The names of all gates, and what follows when each one fails. */

export interface GateRule {
  /** A manual failover gets past it, so `doctor` and `audit` try one. */
  readonly allowsManualFailover?: true;
  /** It passes with time, so any other failed gate is reported in its place. */
  readonly expires?: true;
  /** It only limits moves: a stopped guest is still started on its own node. */
  readonly allowsStartInPlace?: true;
  /** It is not checked for the start of a guest whose lost config is back. */
  readonly allowsStartAtOnce?: true;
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

const RATE_LIMIT = {
  allowsManualFailover: true,
  allowsStartInPlace: true,
  allowsStartAtOnce: true,
  skipsDailyWarning: true,
} as const;

/** Each comment says when the gate passes. The manual lists them in this order. */
const RULES = {
  // Brakes and the inventory. A manual failover ignores maintenance, but is never the advice for it.
  /** The guest has `mode: protect`. */
  mode: { helpsInAdvance: true },
  /** ProxWarden is not paused. */
  pause: { isSuspension: true, hasOwnAlert: true, isIndependent: true, helpsInAdvance: true },
  /** No maintenance covers the guest, its node or a node to be fenced. */
  maintenance: { isSuspension: true, helpsInAdvance: true },
  /** The inventory is valid, or its errors do not affect the guest. */
  inventory: { hasOwnAlert: true, isIndependent: true, helpsInAdvance: true },

  // Automatic actions only.
  /** Automatic failover is on, and no operator has declined it. For a start or restart, `autoRestart` is enough. */
  auto: { allowsManualFailover: true, allowsStartAtOnce: true },
  /** The guest is not in the error state. */
  error: {
    allowsManualFailover: true,
    isErrorState: true,
    skipsDailyWarning: true,
    helpsInAdvance: true,
  },
  /** `failover.cooldown` has passed since the last failover. */
  cooldown: { ...RATE_LIMIT, expires: true },
  /** The guest has not reached `failover.maxPerDay`. */
  flapping: { ...RATE_LIMIT, isErrorState: true },
  /** Earlier unsuccessful failovers allow another attempt. */
  retry: RATE_LIMIT,
  /** The `limits` per run and per hour allow another failover. */
  limits: { ...RATE_LIMIT, expires: true },
  /** No UPS of the cluster is on battery. */
  battery: { allowsManualFailover: true, allowsStartAtOnce: true },
  /** Neither the guest nor its node may still be booting. */
  boot: { allowsManualFailover: true, allowsStartAtOnce: true },
  /** The task lists rule out a manual stop. */
  tasks: { allowsManualFailover: true, skipsDailyWarning: true },
  /** At least half of the nodes are online. */
  nodes: { allowsManualFailover: true, allowsStartAtOnce: true },

  // A move is not due yet, or would not help.
  /** The grace period, and any time for a start or update, is over. */
  grace: {},
  /** The guest's dependencies are up. */
  needs: { allowsStartAtOnce: true },
  /** A restart or a move could fix the failure. */
  answers: { helpsInAdvance: true },
  /** No other guest is restarted first. */
  order: {},
  /** The failover is not queued behind others. */
  turn: { skipsDailyWarning: true },

  // Safety: these apply to every action.
  /** In a mutual pair, this node is responsible for the guest. */
  instance: { helpsInAdvance: true },
  /** The cluster has quorum, or the failover can do without it. */
  quorum: {},
  /** The inventory and the notes of the copies agree. */
  lineage: { helpsInAdvance: true },
  /** No operation has left an unfinished copy. */
  pending: { isIndependent: true, helpsInAdvance: true },
  /** No node has missed an earlier failover of the guest. */
  outdated: { helpsInAdvance: true },
  /** No copy runs without a config. */
  orphan: { isIndependent: true, helpsInAdvance: true },
  /** Proxmox HA does not manage the guest. */
  ha: { isIndependent: true, helpsInAdvance: true },
  /** The guest is not locked, hibernated or without disks. */
  lock: { isIndependent: true, helpsInAdvance: true },
  /** No unreachable cluster may contain a newer copy. */
  clusters: {},

  // The failover itself. A manual one may go to the guest's home node sooner.
  /** The current copy may be stopped for the move, or its node has failed. */
  source: { helpsInAdvance: true },
  /** Every existing copy is proven to be off, or will be stopped or fenced first. */
  proof: { helpsInAdvance: true },
  /** No old copy can start later, or you accept that risk. */
  return: { helpsInAdvance: true },
  /** A usable backup exists, or can be created. */
  backup: { helpsInAdvance: true },
  /** No other backup occupies the source's node. */
  busy: {},
  /** The standby has the required data and settings. */
  standby: { helpsInAdvance: true },
  /** Nothing in the guest's config prevents a restore. */
  restore: { helpsInAdvance: true },
  /** A node can take the copy. */
  target: { allowsManualFailover: true, helpsInAdvance: true },
  /** For a failback, the guest is healthy or manually stopped. */
  home: {},
  /** For a failback, the guest can regain its vmid without an unaccepted loss. */
  vmid: { helpsInAdvance: true },
  /** The move has a target and a vmid. */
  action: {},

  // The deletion of old copies.
  /** For a cleanup, the guest has been moved. */
  current: {},
  /** For a cleanup, the current copy is healthy. */
  service: {},
  /** For a cleanup, the current copy is old enough. */
  age: {},
} as const satisfies Record<string, GateRule>;

export type GateName = keyof typeof RULES;

export function ruleOf({ gate }: { readonly gate: GateName }): GateRule {
  return RULES[gate];
}
