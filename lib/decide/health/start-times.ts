/** A container that has just been started gets the time that its service usually needs. Pure; times are epoch milliseconds. */
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { StartHistory } from '../../model/state/start-history.ts';
import type { GuestState } from '../../model/state/state.ts';

/** How many starts are remembered. */
const HISTORY_LENGTH = 5;
/** No start gets more than this. */
const MAX_START_MS = 15 * 60_000;
/** A margin, since starts differ in length, and runs see an answer late. */
const MARGIN = 1.5;
/** The clock of a node may be a little off. */
const SLACK_MS = 15_000;
/** The longest time from the beginning of our restart, or from a copy's becoming the current one, to the start itself. */
const OWN_START_WINDOW_MS = 120_000;

/** Since when the current copy runs; undefined: not known. */
export function runningSince(view: ClusterView | undefined, current: Copy | null): number | undefined {
  return current === null ? undefined : detailOf(view, current)?.startedAt;
}

type StartRecord = Pick<
  GuestState,
  'starts' | 'firstFailureAt' | 'lastHealthyAt' | 'restartedAt' | 'current'
>;

/** Returns the container's starts after one more look. `started`: when it was last started; undefined: not known. */
export function updateStartHistory(
  record: StartRecord,
  { answers, started, now }: { answers: boolean; started: number | undefined; now: number },
): StartHistory | undefined {
  const { starts, firstFailureAt, lastHealthyAt } = record;
  const { first, last, took = [] } = starts ?? {};
  if (answers) {
    if (last === undefined) return first === undefined ? starts : { took };
    // The clock was set, so this time means nothing.
    const ms = now - last;
    return { took: ms >= 0 && ms <= 2 * MAX_START_MS ? [...took, ms].slice(-HISTORY_LENGTH) : took };
  }
  if (started === undefined || started < (lastHealthyAt ?? 0) - SLACK_MS) return starts;
  // After ProxWarden's own starts `verify` waits for the answer; without an earlier start a copy gets no more time.
  const counts = first !== undefined || took.length > 0 || !isStartedByProxWarden(record, started);
  // A service that failed before its start may go on failing for another reason, so this start doesn't show how long
  // it needs.
  const isClean = started - (firstFailureAt ?? now) < OWN_START_WINDOW_MS;
  return { took, ...(isClean ? { last: started } : {}), ...(counts ? { first: first ?? started } : {}) };
}

function isStartedByProxWarden({ restartedAt, current }: StartRecord, started: number): boolean {
  const begun = [restartedAt, current?.operation == null ? null : current.since];
  return begun.some((at) => at !== null && Math.abs(started - at) < OWN_START_WINDOW_MS);
}

/** How long the service may need after a start, by its last good ones; null: none has been seen. */
export function usualStartMs({ starts }: Pick<GuestState, 'starts'>): number | null {
  const took = (starts?.took ?? []).toSorted((a, b) => a - b);
  const median = took[Math.floor(took.length / 2)];
  return median === undefined ? null : Math.min(median * MARGIN, MAX_START_MS);
}

/**
 * For how much longer (ms) a container that was started since it last answered may need. Only the first start of an
 * outage counts.
 */
export function startGraceLeftMs(
  { rebootGraceMs }: Pick<ProtectedGuest, 'rebootGraceMs'>,
  record: Pick<GuestState, 'starts'>,
  now: number,
): number {
  const first = record.starts?.first;
  if (first === undefined || now < first - SLACK_MS) return 0;
  return Math.max(first + (usualStartMs(record) ?? rebootGraceMs) - now, 0);
}
