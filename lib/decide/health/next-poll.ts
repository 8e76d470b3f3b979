/** Decides when the next poll is due, and how thorough it must be. Pure. */

import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { graceLeftMs, graceOverlapMs } from './grace.ts';

/**
 * The healthy guests. Null: a problem exists, is being counted or has not ended yet, which requires full runs. Manually
 * stopped guests are no problem.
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
 * The time (ms) until another poll can raise a count that is below its threshold, or find that a grace period has
 * expired; Infinity: neither applies.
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
      const { streak } = state.containers[name] ?? {};
      const leftMs = graceLeftMs(guest, streak, now);
      const aheadMs = guest.failover.auto ? graceOverlapMs(streak) : 0;
      // An earlier poll could not raise the count, and the guest would be failed over before the down alert is sent.
      return leftMs === 0 ? Infinity : Math.max(leftMs - aheadMs, guest.intervalMs / 2);
    }),
  );
}
