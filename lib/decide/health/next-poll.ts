/** Decides how soon, and how closely, to look again after a run. Pure. */
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import type { Decision } from '../../model/decision.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';
import { graceLeftMs } from './grace.ts';

/**
 * The containers that answer. Null: something is wrong, being counted or not over yet, and only whole runs see that.
 * Containers that are stopped by hand are fine.
 */
export function guestsIfAllHealthy(
  { guests }: Pick<Inventory, 'guests'>,
  { observation, state, decisions }: NextPollInput,
): ProtectedGuest[] | null {
  const views = Object.values(observation.clusters);
  if (!views.every((view) => view.quorate && view.nodes.every((n) => n.online && n.apiAnswers === true)))
    return null;
  const healthy: ProtectedGuest[] = [];
  for (const { container: name, kind, verdict } of decisions) {
    const [guest, record] = [guests[name], state.containers[name]];
    if (kind !== 'none' || guest === undefined || record === undefined || record.down) return null;
    if (verdict.kind === 'stopped-by-hand' && verdict.until === undefined) continue;
    if (verdict.kind !== 'healthy' || record.successes < guest.recoveryThreshold) return null;
    healthy.push(guest);
  }
  return healthy;
}

interface NextPollInput {
  readonly observation: Pick<Observation, 'clusters'>;
  readonly state: Pick<State, 'containers'>;
  readonly decisions: readonly Decision[];
}

/**
 * The time (ms) after which another look can raise a count that has not reached its threshold, or finds a grace over;
 * Infinity: neither is the case.
 */
export function nextUsefulPollMs(
  { guests }: Pick<Inventory, 'guests'>,
  { decisions, state }: Pick<NextPollInput, 'decisions' | 'state'>,
  now: number,
): number {
  const failing = decisions.filter(({ kind, verdict }) => kind === 'wait' && verdict.kind === 'unhealthy');
  return Math.min(
    ...failing.map(({ container: name, gates }) => {
      const guest = guests[name];
      if (guest === undefined) return Infinity;
      if (gates.length === 0) return guest.intervalMs / 2;
      const leftMs = graceLeftMs(guest, state.containers[name]?.streak, now);
      // An earlier look could not raise the count, and the container would be failed over before people are told that
      // it is down.
      return leftMs === 0 ? Infinity : Math.max(leftMs, guest.intervalMs / 2);
    }),
  );
}
