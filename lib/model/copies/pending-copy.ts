/** The resources that copies reserve on nodes and storages while they are being created. */

import type { ResourceDemand } from '../decision.ts';
import type { Target } from '../inventory/inventory.ts';

/** A copy that is being created. */
export interface PendingCopy {
  readonly operation: string;
  readonly container: string;
  readonly target: Target;
  /** The copy's vmid; null: not known yet. */
  readonly vmid: number | null;
  /** The copy's restore is pending or running; false during a rollback. */
  readonly restoring: boolean;
  /** The copy is a standby that its failover has yet to claim. */
  readonly promoting?: boolean;
  /** The copy has a restore slot; false: it is preparing, or waiting for a slot. */
  readonly turn: boolean;
  /** `cluster/storage` that the backup is on. */
  readonly backups: string | null;
  /** Null: a restore for inspection, or unknown. */
  readonly takes: ResourceDemand | null;
}

/** Bytes that are reserved on nodes and storages. The keys are those of decide/placement/reservations.ts and decide/space/claims.ts. */
export type Reservations = Map<string, number>;
