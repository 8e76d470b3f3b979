import type { Observation } from './cluster/observation.ts';
import type { Inventory } from './inventory/inventory.ts';
import type { State } from './state/state.ts';

/** Everything that a decision rests on: the inventory, the observation, the state, and the time (epoch ms). */
export interface Situation {
  readonly inventory: Inventory;
  readonly observation: Observation;
  /** The counts of the state already include this observation. */
  readonly state: State;
  readonly now: number;
}
