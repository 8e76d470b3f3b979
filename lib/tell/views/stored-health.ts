/** The health that is shown without a poll: the latest result, of which "healthy" expires. Pure. */

import { countLifetimeMs } from '../../decide/health/poll-rate.ts';
import { unverifiedMove } from '../../decide/health/stopped-copy.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Inventory, ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { operationLabel } from '../../model/step-names.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { formatAgo } from '../../util/units.ts';
import { statusRows, type StatusRow } from './status-table.ts';

interface Stored {
  readonly inventory: Inventory;
  readonly state: State;
  readonly observation: Observation | null;
  /** The running and the ended ones. */
  readonly operations: readonly Operation[];
  /** The guests whose running operation has no process. */
  readonly interrupted?: ReadonlyMap<string, string> | undefined;
  /** For how long quick polls have followed the last run. */
  readonly quickPollsMs?: number;
  readonly now: number;
}

/** The poll that has counted nothing, unless a later one or a successful operation has replaced its result. */
function uncountedPoll({ uncounted, readAt, lastHealthyAt }: GuestState): GuestState['uncounted'] {
  return uncounted !== undefined && uncounted.at >= Math.max(readAt ?? 0, lastHealthyAt ?? 0)
    ? uncounted
    : undefined;
}

/** A state for display only, in which each guest has the health from its latest poll. */
export function withLatestHealth(state: State): State {
  const records = Object.entries(state.containers).map(([name, record]): [string, GuestState] => {
    const poll = uncountedPoll(record);
    if (poll === undefined) return [name, record];
    const lastHealthyAt = poll.verdict.kind === 'healthy' ? poll.at : record.lastHealthyAt;
    return [name, { ...record, verdict: poll.verdict, lastHealthyAt }];
  });
  return { ...state, containers: Object.fromEntries(records) };
}

/** The rows of `status`. `state` is from `withLatestHealth`. */
export function storedRows(stored: Stored): StatusRow[] {
  const { inventory, state, observation, operations, interrupted, now } = stored;
  const running = operations.filter(({ status }) => status === 'running');
  return statusRows(inventory, state, observation, running, now, interrupted).map((row) => {
    const [guest, record] = [inventory.guests[row.container], state.containers[row.container]];
    if (row.verdict !== 'healthy' || guest === undefined || record === undefined) return row;
    return afterLaterStop(row, record, stored) ?? afterExpiry(row, guest, record, stored) ?? row;
  });
}

/** Withdraws a health that is older than the guest's stop by a move. */
function afterLaterStop(row: StatusRow, record: GuestState, stored: Stored): StatusRow | null {
  const { observation, operations } = stored;
  const op = unverifiedMove(
    record,
    operations.filter(({ container }) => container === row.container),
    observation?.probes[row.container] === undefined ? 0 : observation.at,
  );
  if (op === undefined) return null;
  // Their details name the operation already.
  if (op.status === 'running' || row.error !== null) return { ...row, verdict: 'unhealthy', latencyMs: null };
  const detail = `not polled since its ${operationLabel(op)} stopped it; run ${textOf(proxwarden('check'))}`;
  return { ...row, verdict: 'inconclusive', latencyMs: null, detail };
}

/** Withdraws a health that no poll has renewed. Runs that name guests do not poll the others. */
function afterExpiry(
  row: StatusRow,
  guest: ProtectedGuest,
  { readAt, lastHealthyAt }: GuestState,
  { state: { recentRuns, lastRunAt }, operations, quickPollsMs = 0, now }: Stored,
): StatusRow | null {
  // Without `readAt`, it is unknown when the guest was polled.
  const seenAt = Math.max(readAt ?? lastRunAt ?? 0, lastHealthyAt ?? 0);
  const lifetimeMs = countLifetimeMs(guest, recentRuns) + quickPollsMs;
  // While runs take place, a guest need not be polled more often than its rarest check.
  const areRunsRecent = now - (lastRunAt ?? 0) <= lifetimeMs;
  const skippedMs = areRunsRecent ? Math.max(0, ...guest.checks.map(({ intervalMs = 0 }) => intervalMs)) : 0;
  if (now - seenAt <= lifetimeMs + skippedMs) return null;
  const isBusy = operations.some(({ container, status }) => container === guest.name && status === 'running');
  const detail = `last seen healthy ${formatAgo(seenAt, now)}; run ${textOf(proxwarden('check'))}`;
  const isExplained = isBusy || row.error !== null || row.maintenance !== null;
  return { ...row, verdict: 'unknown', latencyMs: null, detail: isExplained ? row.detail : detail };
}
