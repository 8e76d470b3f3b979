/** The input of a decision: everything that a run knows, and the part that concerns one guest. */

import type { Reservations, PendingCopy } from '../model/copies/pending-copy.ts';
import type { FailoverRequest, Verdict } from '../model/decision.ts';
import type { ProtectedGuest, Inventory, Target } from '../model/inventory/inventory.ts';
import type { Situation } from '../model/situation.ts';
import type { GuestState } from '../model/state/state.ts';
import type { Copies } from './copies/find-copies.ts';
import type { WithSignsOfLife } from './nodes/signs-of-life.ts';

export interface DecideInput extends Situation {
  /** Maps guests with an operation in progress to the operation's id. */
  readonly busy: ReadonlyMap<string, string>;
  /** Copies that this or another process is creating. */
  readonly pendingCopies: readonly PendingCopy[];
  readonly request?: FailoverRequest | undefined;
  /** The request is for a failback, so no advice names one. */
  readonly isFailback?: boolean | undefined;
  /** Entries that get no decision. They only locate the other members of a `keepApart` group. */
  readonly neighbours?: Inventory['guests'] | undefined;
  /** The target of a failover that has been decided on. Placement only checks whether that target still fits. */
  readonly target?: Target | undefined;
  /** The vmid that such a failover has planned for its copy. */
  readonly plannedVmid?: number | undefined;
  /** The failure is only assumed, so the advice may need the node. */
  readonly isPrediction?: boolean | undefined;
  /** The caller waits for restore slots, so a failover is decided although none is free. */
  readonly waitsForSlots?: boolean | undefined;
  /** The operation runs to completion, regardless of any pause or maintenance that has started since. */
  readonly ignoresSuspensions?: boolean | undefined;
}

/** The observed state of a guest: its health, and the location of its copies. */
export interface Assessment {
  readonly guest: ProtectedGuest;
  readonly verdict: Verdict;
  readonly copies: Copies;
}

/** Everything that a decision on one guest needs. */
export interface GuestCase extends DecideInput, Assessment, WithSignsOfLife {
  readonly record: GuestState;
  readonly neighbours: Inventory['guests'];
  /** This run's earlier failovers, as the limits count them: powered-off nodes (`cluster/node`) and guest names. */
  readonly decidedNow: readonly string[];
  /** Capacity reserved for other copies, including this run's failovers. Each failover decision adds to it. */
  readonly reserved: Reservations;
  readonly chosen: Map<string, Target>;
}
