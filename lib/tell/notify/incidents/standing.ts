/** Where an incident stands: its one current step, or else what ProxWarden is doing. Pure. */

import { measuredIntervalMs } from '../../../decide/health/poll-rate.ts';
import { expectedArrivals } from '../../../decide/times/forecast.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import { kindOf } from '../../../model/conditions.ts';
import { mayOnlyRestart } from '../../../model/inventory/consent.ts';
import type { Operation } from '../../../model/operation.ts';
import { idOf } from '../../../model/owner-step.ts';
import { hasRequestedStart } from '../../../model/phase.ts';
import { MAX_CLOCK_SKEW_MS } from '../../../model/state/clock-skew.ts';
import { storedDecision } from '../../../model/state/told.ts';
import { getOwn, groupBy } from '../../../util/lists.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { needKeyOf, type Notice } from '../facts/notices.ts';
import { isAfter, latest, type Progress } from '../facts/progress.ts';
import { guestsOf, type Incident, type Incidents } from './incident.ts';

/** With longer gaps between runs, nothing waits for the next one. */
const RARE_RUNS_MS = 5 * MINUTE_MS;
/** Cron's minute, with some delay. */
const FREQUENT_RUNS_MS = 90_000;
const RECOVERIES: ReadonlySet<string> = new Set<Operation['kind']>(['failover', 'restart', 'start']);

export interface Standing {
  /** The notice with the current step. That of a condition comes before that of a failed operation. */
  readonly asking: Notice | undefined;
  /** The recovery in progress, and when the guest is expected back; a queued guest has only that time. */
  readonly operation: Operation | undefined;
  readonly dueAt: number | undefined;
  /** When the owner last acted, which uses up the steps from before. */
  readonly answeredAt: number | undefined;
  /** When an operation or the owner last changed something, if no poll has seen the result yet. */
  readonly unseenSince: number | undefined;
  /**
   * What may soon bring a step. `alert`: a run has found the guest blocked, and raises its condition when it ends.
   * `stop` and `start`: that half of a restart, after which nothing else is automatic.
   */
  readonly awaited: 'alert' | 'stop' | 'start' | undefined;
  /** A recovery of this kind has failed in this outage, so the start of another does not show that an obstacle is gone. */
  readonly isRetrying: boolean;
  readonly isPaused: boolean;
  /** An alert says that a cluster is out of sight or lacks quorum, which may be what holds up the operation. */
  readonly isOutOfSight: boolean;
  /** Another run follows soon. */
  readonly mayWait: boolean;
}

export function standingOf(incident: Incident, guest: string, progress: Progress): Standing {
  const { state, running } = progress;
  const { event, asking, polledAt } = incident;
  const { undone, lastHealthyAt } = getOwn(state.containers, guest) ?? {};
  const operation = running.find(({ container, kind }) => container === guest && RECOVERIES.has(kind));
  const dueAt = expectedArrivals(running, state).get(guest);
  const { answeredAt, changedAt } = timesOf(incident, guest, progress);
  const intervalMs = measuredIntervalMs(state.recentRuns);
  const isSeen = !isAfter(changedAt, polledAt);
  const isIdle = operation === undefined && dueAt === undefined;
  const isInPlace = operation !== undefined && operation.kind !== 'failover';
  const failure = isIdle && event?.step !== undefined && !isAfter(answeredAt, event.at) ? event : undefined;
  const isBlocked = polledAt === undefined && storedDecision(state.told, guest)?.kind === 'blocked';
  return {
    asking: (isSeen ? asking : undefined) ?? failure,
    operation,
    dueAt,
    answeredAt,
    unseenSince: isSeen || !isIdle ? undefined : changedAt,
    awaited: isBlocked ? 'alert' : lastRestartOf(guest, { operation, asking }, progress),
    isRetrying: isAfter(undone?.at, lastHealthyAt) || (isInPlace && event !== undefined),
    isOutOfSight: state.needs['sight']?.toldAt != null && state.needs['sight'].dormant !== true,
    isPaused: state.paused !== null,
    mayWait: intervalMs !== null && intervalMs <= RARE_RUNS_MS,
  };
}

function lastRestartOf(
  guest: string,
  { operation, asking }: Pick<Standing, 'operation' | 'asking'>,
  { state, guests = {} }: Progress,
): Standing['awaited'] {
  const failover = getOwn(guests, guest)?.failover;
  if (failover === undefined || !mayOnlyRestart(failover) || operation?.kind === 'failover') return undefined;
  // The alarm must be sent within five minutes (invariant 17), so the next run must come soon.
  const [before, last] = state.recentRuns.slice(-2);
  if (before === undefined || last === undefined || last - before > FREQUENT_RUNS_MS) return undefined;
  if (operation !== undefined) return hasRequestedStart(operation) ? 'start' : 'stop';
  // The polls after a start that has worked decide whether it has helped.
  const { restartedAt = null, streak } = getOwn(state.containers, guest) ?? {};
  return restartedAt !== null && streak?.kind !== 'stopped' && asking === undefined ? 'start' : undefined;
}

/** When the owner last acted, and when they or an operation last changed something. */
function timesOf({ answeredAt, event, asking }: Incident, guest: string, { state, running, now }: Progress) {
  const { current = null, ackedAt } = getOwn(state.containers, guest) ?? {};
  const own = running.filter(({ container }) => container === guest);
  const answers = [
    // An operation continues in a pause or a maintenance, and so does what it waits for.
    own.some(({ createdAt }) => isAfter(answeredAt, createdAt)) ? null : answeredAt,
    ackedAt,
    ...[current && nodeKey(current), asking?.step?.node].map(
      (node) => getOwn(state.fenceConfirmed, node ?? '')?.at,
    ),
    ...own.flatMap(({ action, createdAt }) => (action?.mode === 'by-hand' ? createdAt : [])),
  ];
  const changes = [...answers, event?.at, ...own.map(({ createdAt }) => createdAt)];
  // A time in the future dates from before the clock was set back, and no poll could follow it.
  const isPast = (at: number | null | undefined): boolean => !isAfter(at, now + MAX_CLOCK_SKEW_MS);
  return { answeredAt: latest(...answers.filter(isPast)), changedAt: latest(...changes.filter(isPast)) };
}

/** What a full poll has found. */
export interface Findings {
  /** The due conditions that have a step for a guest that is down. */
  readonly asking: readonly Notice[];
  /** When the poll began. */
  readonly readAt: number;
  /** The guests whose operations its run has waited for, so that it knows their outcome. */
  readonly concluded: readonly string[];
  /** The guests that the other instance of a mutual pair is working on. */
  readonly withPeer: readonly string[];
}

/** Of two conditions, that of the node explains the other, and an obstacle explains a long outage. */
const PRECEDENCE = ['sight', 'container', 'down'];

/** A failed stand-alone node stays out of sight during the failover that its alert asks for. */
function isBeingDone(notice: Notice, guest: string, { running }: Progress): boolean {
  return (
    needKeyOf(notice) === 'sight' &&
    notice.about?.kind === 'unreachable' &&
    running.some(({ container, action }) => container === guest && action?.sourceAlive === false)
  );
}

/** Updates the incidents with a poll. One that finds the same again changes nothing, and so causes no write. */
export function applyFindings(incidents: Incidents, findings: Findings, progress: Progress): void {
  const rankOf = (notice: Notice): number => PRECEDENCE.indexOf(kindOf(needKeyOf(notice) ?? '') ?? '');
  const found = groupBy(
    findings.asking
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .flatMap((notice) => guestsOf(notice).map((guest) => ({ guest, notice })))
      .filter(({ guest, notice }) => !isBeingDone(notice, guest, progress)),
    ({ guest }) => guest,
  );
  for (const guest of new Set([...Object.keys(incidents), ...found.keys()])) {
    const incident = (incidents[guest] ??= { sent: {} });
    const seenAt = findings.concluded.includes(guest) ? progress.now : findings.readAt;
    const { changedAt } = timesOf(incident, guest, progress);
    if (isAfter(changedAt, seenAt)) continue;
    if (incident.polledAt === undefined || isAfter(changedAt, incident.polledAt)) incident.polledAt = seenAt;
    const [before, notice] = [incident.asking, found.get(guest)?.[0]?.notice];
    const isSame =
      before && notice && idOf(before.step) === idOf(notice.step) && rankOf(before) === rankOf(notice);
    if (isSame !== true) incident.asking = notice;
    // What has failed here is no news beside the other instance's messages. A condition replaces its step for good.
    if (findings.withPeer.includes(guest)) delete incident.event;
    else if (notice !== undefined) delete incident.event?.step;
  }
}
