import type { Observation } from '../../model/cluster/observation.ts';
import type { Reporter } from '../../model/events.ts';
import type { Inventory, ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Requester } from '../../model/operation.ts';
import type { Runtime } from '../../model/runtime.ts';
import type { TimeoutCache } from '../../observe/checks/timeout-cache.ts';
import type { LineageCache } from '../../observe/cluster/lineage-cache.ts';
import type { PveApi } from '../../pve/api.ts';
import type { OperationStore } from '../../state/operations.ts';
import type { StateStore } from '../../state/store.ts';
import type { SlotSignal } from './slot-signal.ts';

/** The dependencies of all code that makes changes. */
export interface ActContext {
  readonly runtime: Runtime;
  readonly inventory: Inventory;
  readonly apis: ReadonlyMap<string, PveApi>;
  readonly state: StateStore;
  readonly operations: OperationStore;
  readonly reporter: Reporter;
  readonly slotSignal: SlotSignal;
  readonly signal: AbortSignal | undefined;
  /** `unheardSince`: since when no target has accepted a message; null: one has. */
  readonly notifier?: { unheardSince(): number | null } | undefined;
  /** Recorded in each journal that is created. */
  readonly requestedBy?: Requester | undefined;
  /** Timeouts remembered between polls. By default, each poll waits for them again. */
  readonly timeouts?: TimeoutCache | undefined;
  /** By default, each observation reads the copies of all other guests again. */
  readonly lineages?: LineageCache | undefined;
  /** Receives each fresh observation of guests (read-watch.ts). */
  readonly onObserved?: ((observation: Observation, guests: readonly ProtectedGuest[]) => void) | undefined;
}
