/** The room that copies take on nodes and storages while they are being made. */
import type { ResourceDemand } from '../decision.ts';
import type { Target } from '../inventory/inventory.ts';

/** A copy that is being made. */
export interface PendingCopy {
  readonly operation: string;
  readonly container: string;
  readonly target: Target;
  /** The copy's vmid; null: not known yet. */
  readonly vmid: number | null;
  /** The copy's restore has not ended, or not begun; false when the copy is being undone. */
  readonly restoring: boolean;
  /** The copy has its place among the restores; false: it prepares, or waits for one. */
  readonly turn: boolean;
  /** `cluster/storage` that the backup is on. */
  readonly backups: string | null;
  /** Null: a restore to look into, or a journal of an earlier version. */
  readonly takes: ResourceDemand | null;
}

/** Bytes that are reserved on nodes and storages. The keys are those of decide/target/reservations.ts. */
export type Reservations = Map<string, number>;
