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

const RULES = {
  // Brakes and the inventory. A manual failover ignores maintenance, but is never the advice for it.
  mode: { helpsInAdvance: true },
  pause: { isSuspension: true, hasOwnAlert: true, isIndependent: true, helpsInAdvance: true },
  maintenance: { isSuspension: true, helpsInAdvance: true },
  inventory: { hasOwnAlert: true, isIndependent: true, helpsInAdvance: true },

  // Automatic actions only.
  auto: { allowsManualFailover: true, allowsStartAtOnce: true },
  error: {
    allowsManualFailover: true,
    isErrorState: true,
    hasOwnAlert: true,
    skipsDailyWarning: true,
    helpsInAdvance: true,
  },
  cooldown: { ...RATE_LIMIT, expires: true },
  flapping: { ...RATE_LIMIT, isErrorState: true },
  retry: RATE_LIMIT,
  limits: { ...RATE_LIMIT, expires: true },
  battery: { allowsManualFailover: true, allowsStartAtOnce: true },
  boot: { allowsManualFailover: true, allowsStartAtOnce: true },
  tasks: { allowsManualFailover: true, skipsDailyWarning: true },
  nodes: { allowsManualFailover: true, allowsStartAtOnce: true },

  // A move is not due yet, or would not help.
  grace: {},
  needs: { allowsStartAtOnce: true },
  answers: { helpsInAdvance: true },
  order: {},
  turn: { skipsDailyWarning: true },

  // Safety: these apply to every action.
  instance: { helpsInAdvance: true },
  quorum: {},
  lineage: { helpsInAdvance: true },
  pending: { isIndependent: true, helpsInAdvance: true },
  outdated: { helpsInAdvance: true },
  orphan: { isIndependent: true, helpsInAdvance: true },
  ha: { isIndependent: true, helpsInAdvance: true },
  lock: { isIndependent: true, helpsInAdvance: true },
  clusters: {},

  // The failover itself. A manual one may go to the guest's home node sooner.
  source: { helpsInAdvance: true },
  proof: { helpsInAdvance: true },
  return: { helpsInAdvance: true },
  backup: { helpsInAdvance: true },
  busy: {},
  standby: { helpsInAdvance: true },
  restore: { helpsInAdvance: true },
  target: { allowsManualFailover: true, helpsInAdvance: true },
  home: {},
  vmid: { helpsInAdvance: true },
  action: {},

  // The deletion of old copies.
  current: {},
  service: {},
  age: {},
} as const satisfies Record<string, GateRule>;

export type GateName = keyof typeof RULES;

export function ruleOf({ gate }: { readonly gate: GateName }): GateRule {
  return RULES[gate];
}
