/** Says for `status` what ProxWarden does next about a failing guest, and when. Pure. */

import { hasFailedWhileOnline, retryPauseMs } from '../../decide/brakes/failure-policy.ts';
import { gatesFor } from '../../decide/gate.ts';
import { fenceBackoffMs } from '../../decide/gates/may-fence.ts';
import { busyGraceLeftMs } from '../../decide/health/activity.ts';
import { crashGraceEnd, graceLeftMs } from '../../decide/health/grace.ts';
import { pollIntervalMs } from '../../decide/health/poll-rate.ts';
import { startGraceLeftMs } from '../../decide/health/start-times.ts';
import { requiredLevel } from '../../decide/proof/proof.ts';
import { fencesOf } from '../../model/cluster/node-key.ts';
import type { Gate } from '../../model/decision.ts';
import { mayRestart } from '../../model/inventory/consent.ts';
import { provesOff } from '../../model/inventory/fence.ts';
import type { Inventory, ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { storedDecision } from '../../model/state/told.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { formatDuration, formatMoment } from '../../util/units.ts';
import type { StatusRow } from './status-table.ts';

type Step = 'alert' | 'start' | 'restart' | 'failover';

/** The gates whose end the state shows. */
const TIMED_GATES = new Set(['grace', 'retry']);
/** The step and its time allow for these gates. Lowered votes restore the quorum only when the failover is due. */
const FORESEEN_GATES = new Set(['auto', 'retry', 'quorum']);
const ROUND_MS = 10_000;

/**
 * Adds the next step to the row of a failing guest. A blocked guest has its step among the required actions. `gates`: those
 * of its automatic actions, by the last poll.
 */
export function withNextStep(
  row: StatusRow,
  { inventory, state, now }: Omit<Situation, 'observation'>,
  gates: readonly Gate[],
): StatusRow {
  const [guest, record] = [inventory.guests[row.container], state.containers[row.container]];
  if (guest === undefined || record?.verdict?.kind !== 'unhealthy') return row;
  const { kind, failedGates = [] } = storedDecision(state.told, guest.name) ?? {};
  if (kind === 'blocked' || row.error !== null || row.maintenance !== null || state.paused !== null)
    return row;
  const intended = stepOf(guest, record, inventory);
  const obstacle = obstacleOf(intended, gates);
  const step = obstacle === undefined ? intended : 'alert';
  if (step === 'alert' && record.down) return row;
  const leftMs = Math.ceil(timeLeftMs(guest, record, step, state, now) / ROUND_MS) * ROUND_MS;
  const time = `${leftMs <= 0 ? 'at the next poll' : `in about ${formatDuration(leftMs)}`} (${formatMoment(now + Math.max(leftMs, 0), now)})`;
  const when = failedGates.every((gate) => TIMED_GATES.has(gate))
    ? time
    : `after a wait that ${textOf(proxwarden('decide', guest.name))} explains`;
  const cause = obstacle === undefined ? '' : `, because ${obstacle.evidence}`;
  return { ...row, detail: `${row.detail}; next: ${step} ${when}${cause}` };
}

function obstacleOf(step: Step, gates: readonly Gate[]): Gate | undefined {
  if (step === 'alert') return undefined;
  return gatesFor(step === 'failover' ? 'move' : step, gates).find(
    ({ gate, ok, waits }) => !ok && waits !== true && !FORESEEN_GATES.has(gate),
  );
}

function stepOf(
  { mode, failover }: ProtectedGuest,
  { streak, restartedAt, current, undone }: GuestState,
  inventory: Inventory,
): Step {
  if (mode !== 'protect' || !mayRestart(failover) || streak?.unproven === true || current === null)
    return 'alert';
  const move = failover.auto ? 'failover' : 'alert';
  if (streak?.kind === 'silent')
    return requiredLevel(failover) <= 1 || fencesOf(inventory, current).some(provesOff) ? move : 'alert';
  if (undone?.repeats?.step === 'start' && undone.operation === current.operation) return 'start';
  if (!failover.auto && streak?.kind === 'stopped' && restartedAt === null) return 'start';
  if (failover.restart < 1 || restartedAt !== null) return move;
  return streak?.kind === 'stopped' ? 'start' : 'restart';
}

function timeLeftMs(
  guest: ProtectedGuest,
  record: GuestState,
  step: Step,
  state: State,
  now: number,
): number {
  const { streak, failures, countedAt, undone } = record;
  const pollMs = pollIntervalMs(guest, state);
  // A late poll counts only once.
  const countMs =
    Math.max(countedAt ?? now, now - pollMs) + (guest.failureThreshold - failures) * pollMs - now;
  const crashEnd = step === 'start' ? crashGraceEnd(guest, streak) : null;
  const waits = [countMs, Math.min(graceLeftMs(guest, streak, now), (crashEnd ?? Infinity) - now)];
  if (step !== 'alert' && streak?.kind === 'failing')
    waits.push(startGraceLeftMs(guest, record, now), busyGraceLeftMs(guest, record, now));
  const isOffline = streak?.kind === 'silent';
  if (step === 'failover' && undone !== null && !(isOffline && hasFailedWhileOnline(undone)))
    waits.push(undone.at + (isOffline ? fenceBackoffMs(undone.times) : retryPauseMs(undone)) - now);
  return Math.max(...waits);
}
