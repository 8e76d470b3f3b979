/** Gives a guest that has just started the time that its service usually needs. Pure; times are epoch milliseconds. */

import { detailOf } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { StartHistory } from '../../model/state/start-history.ts';
import type { GuestState } from '../../model/state/state.ts';
import { MINUTE_MS } from '../../util/units.ts';

/** The number of recorded starts. */
const HISTORY_LENGTH = 5;
/** The upper limit of the time allowed for a start. */
const MAX_START_MS = 15 * MINUTE_MS;
/** A margin, since start times vary and polls detect a response late. */
const MARGIN = 1.5;
/** The clock of a node may be a little off. */
const SLACK_MS = 15_000;
/** The maximum time from our start request, or from a copy becoming current, to the actual start. */
const OWN_START_WINDOW_MS = 120_000;

/**
 * Since when the current copy has been running; undefined: unknown. The backup of a stopped VM starts a QEMU process,
 * which has an uptime and may be reported as running.
 */
export function runningSince(view: ClusterView | undefined, current: Copy | null): number | undefined {
  const detail = current === null ? undefined : detailOf(view, current);
  return detail?.status === 'running' && detail.lock !== 'backup' ? detail.startedAt : undefined;
}

type StartRecord = Pick<
  GuestState,
  'starts' | 'firstFailureAt' | 'lastHealthyAt' | 'restartedAt' | 'ownStartAt' | 'current'
>;

/** Returns the guest's start history updated with one poll. `started`: its last start time; undefined: unknown. */
export function updateStartHistory(
  record: StartRecord,
  { answers, started, now }: { answers: boolean; started: number | undefined; now: number },
): StartHistory | undefined {
  const { starts, firstFailureAt, lastHealthyAt } = record;
  const { first, last, took = [] } = starts ?? {};
  if (answers) {
    if (last === undefined) return first === undefined ? starts : { took };
    // After a later start or a move, the response is not that of the start which was seen.
    const isSameStart =
      Math.max(started ?? 0, record.ownStartAt ?? 0, record.current?.since ?? 0) <= last + SLACK_MS;
    // An implausible duration means that the clock was changed, and is discarded.
    const ms = now - last;
    return {
      took: isSameStart && ms >= 0 && ms <= 2 * MAX_START_MS ? [...took, ms].slice(-HISTORY_LENGTH) : took,
    };
  }
  // A guest that has stopped again has not responded after that start. One that still runs is seen by the next poll.
  if (started === undefined) return starts && { took, ...(first === undefined ? {} : { first }) };
  if (started < (lastHealthyAt ?? 0) - SLACK_MS) return starts;
  // After ProxWarden's own starts `verify` does the waiting, so a copy without an earlier start gets no extra time.
  const counts = first !== undefined || took.length > 0 || !isStartedByProxWarden(record, started);
  // A service that was failing before its start may keep failing for another reason, so such a start is not measured.
  const isClean = started - (firstFailureAt ?? now) < OWN_START_WINDOW_MS;
  return { took, ...(isClean ? { last: started } : {}), ...(counts ? { first: first ?? started } : {}) };
}

/** Without `ownStartAt`, only `restartedAt` is known, which precedes the shutdown. */
export function isStartedByProxWarden(
  { ownStartAt, restartedAt, current }: StartRecord,
  started: number,
): boolean {
  const begun = [ownStartAt ?? null, restartedAt, current?.operation == null ? null : current.since];
  return begun.some((at) => at !== null && Math.abs(started - at) < OWN_START_WINDOW_MS);
}

/** How long the service may need after a start, based on its last successful starts; null: none was observed. */
export function usualStartMs({ starts }: Pick<GuestState, 'starts'>): number | null {
  const took = (starts?.took ?? []).toSorted((a, b) => a - b);
  const median = took[Math.floor(took.length / 2)];
  return median === undefined ? null : Math.min(median * MARGIN, MAX_START_MS);
}

/**
 * The remaining start-up time (ms) of a guest that was started since it was last healthy. Only the first start of an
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
