/** The input of a decision: everything that a run knows, and its part about one container. */
import type { Situation } from '../model/situation.ts';
import type { ProtectedGuest, Inventory, Target } from '../model/inventory/inventory.ts';
import type { GuestState } from '../model/state/state.ts';
import type { Reservations, PendingCopy } from '../model/copies/pending-copy.ts';
import type { Copies } from './copies/find-copies.ts';
import type { FailoverRequest, Verdict } from '../model/decision.ts';

export interface DecideInput extends Situation {
  /** Containers with an operation under way, and its id. */
  readonly busy: ReadonlyMap<string, string>;
  /** Copies that are being made, here or in other processes. */
  readonly pendingCopies: readonly PendingCopy[];
  readonly request?: FailoverRequest | undefined;
  /** Entries that get no decision. They are here to show where the other members of a `keepApart` group are. */
  readonly neighbours?: Inventory['guests'] | undefined;
  /** The target of a failover that has been decided on. Placement only checks whether that target still fits. */
  readonly target?: Target | undefined;
  /** The operation goes on to its end, whatever people's brakes say by now. */
  readonly brakesOff?: boolean | undefined;
}

/** The observed state of a container: its verdict, and where its copies are. */
export interface Assessment {
  readonly guest: ProtectedGuest;
  readonly verdict: Verdict;
  readonly copies: Copies;
}

/** Everything that a decision on one container needs. */
export interface GuestCase extends DecideInput, Assessment {
  readonly record: GuestState;
  readonly neighbours: Inventory['guests'];
  /** This run's earlier decisions, as they count for the limits: nodes that are off (`cluster/node`), and containers. */
  readonly decidedNow: readonly string[];
  /** Room that is reserved for others, including this run's own failovers. A decision to fail over adds its own. */
  readonly reserved: Reservations;
  readonly chosen: Map<string, Target>;
}
