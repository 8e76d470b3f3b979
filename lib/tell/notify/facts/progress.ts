/** How far the recoveries have come when a message is due. Pure. */

import type { Decision } from '../../../model/decision.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { Operation } from '../../../model/operation.ts';
import type { GuestState, State } from '../../../model/state/state.ts';
import { storedDecision } from '../../../model/state/told.ts';
import { operationLabel, stepLabel } from '../../../model/step-names.ts';
import { UP_DELAY_MS } from './notices.ts';

export interface Progress {
  readonly state: State;
  readonly running: readonly Operation[];
  readonly now: number;
  /** By guest: the last decision of this process. */
  readonly decisions?: ReadonlyMap<string, Decision>;
  /** Absent: the inventory could not be loaded. */
  readonly guests?: Inventory['guests'];
}

/** Whether a guest has yet to arrive on its new node. */
export function isMoving({ state, running, now }: Progress): boolean {
  return (
    running.some(({ kind, data }) => kind === 'failover' && now - (data.verifiedAt ?? now) < UP_DELAY_MS) ||
    Object.entries(state.containers).some(
      ([name, record]) => hasLostNode(record) && storedDecision(state.told, name)?.kind === 'wait',
    )
  );
}

export function hasLostNode({ verdict, streak, failures }: GuestState): boolean {
  return verdict?.kind === 'unhealthy' && streak?.kind === 'silent' && failures > 0;
}

export function progressText(op: Operation): string {
  return `its ${operationLabel(op)} is at the step "${stepLabel(op.steps.at(-1)?.name ?? 'starting')}"`;
}

/** The time of an event; absent: it has never happened. */
type Time = number | null | undefined;

/** What has never happened is after nothing, and before everything else. */
export function isAfter(time: Time, other: Time): boolean {
  return time != null && (other == null || time > other);
}

export function latest(...times: readonly Time[]): number | undefined {
  const known = times.filter((time) => time != null);
  return known.length === 0 ? undefined : Math.max(...known);
}
