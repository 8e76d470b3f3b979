/** Decides when a container is started again on its own node. Pure. */
import { ctOrVm } from '../model/guest-kind.ts';
import { detailOf } from '../model/lookup.ts';
import { apiAnswers } from '../model/alive.ts';
import type { ContainerState } from '../model/state.ts';
import { fullStorage } from './health/standstill.ts';
import { otherAnswer } from './health/answers.ts';
import type { Incarnation } from '../model/decision.ts';
import { knownOffline } from './health/verdict.ts';
import { asIfStopped, objections } from './proof/start.ts';
import type { Case } from './case.ts';

const LEAST_MS = 300_000;
/** The start's own reads are closer than a poll's, and may keep finding an obstacle that the poll does not see. */
const CALLED_OFF_MAX = 3;

/** Starts or restarts a container once in place, if it stopped, or its service hangs, on a living node. */
export function startInPlace(one: Case): { kind: 'start' | 'restart'; why: string } | null {
  const { container, record, observation } = one;
  const { current } = one.incarnations;
  if (current === null || container.failover.restart < 1) return null;
  // A start that would be called off again must not hold up the failover, which can fence a node.
  if (record.restartedAt !== null && !(wasCalledOff(record) && couldStart(one, current))) return null;
  if (knownOffline(observation, current.cluster, current.node)) return null;
  const view = observation.clusters[current.cluster];
  if (view === undefined || !apiAnswers(view, current.node)) return null;
  const detail = detailOf(view, current);
  const status = detail?.status;
  if (detail?.standstill === 'no-room')
    return {
      kind: 'restart',
      why: `${ctOrVm(current)} stands still on ${current.node}, since ${fullStorage(detail)} has no room left: it is let go on once, in case there is room again`,
    };
  if (status === 'stopped')
    return {
      kind: 'start',
      why: `${ctOrVm(current)} is stopped on ${current.node}, not by hand: it is started there once`,
    };
  const speaks = otherAnswer(observation.probes[container.name] ?? []) !== null;
  if (status === 'running')
    return {
      kind: 'restart',
      why: `${ctOrVm(current)} runs on ${current.node}, its service does not answer${speaks ? ' as its checks want' : ''}: it is restarted there once`,
    };
  return null;
}

/**
 * Why a stopped container that can't be moved is started where it is, whatever `restart` says: it serves nobody, so a start
 * harms nothing. If that was in vain, it is tried again after five minutes, and then each time when the outage has lasted twice as
 * long. Null: it can't be started, or not yet.
 */
export function startWhereItIs(one: Case): string | null {
  const { observation, now } = one;
  const { current } = one.incarnations;
  const { restartedAt, downSince } = one.record;
  const view = current === null ? undefined : observation.clusters[current.cluster];
  if (current === null || !apiAnswers(view, current.node) || detailOf(view, current)?.status !== 'stopped')
    return null;
  const pauseMs = Math.max(LEAST_MS, (restartedAt ?? now) - (downSince ?? now));
  if (restartedAt !== null && !wasCalledOff(one.record) && Math.abs(now - restartedAt) < pauseMs) return null;
  return couldStart(one, current)
    ? `${ctOrVm(current)} is stopped on ${current.node}, not by hand, and can't be moved now: it is started there`
    : null;
}

/** Whether the last restart was called off before its start, so that it does not count. */
function wasCalledOff({ calledOff }: ContainerState): boolean {
  return calledOff !== undefined && calledOff <= CALLED_OFF_MAX;
}

function couldStart({ container, inventory, state, observation, now }: Case, copy: Incarnation): boolean {
  const isRunning = detailOf(observation.clusters[copy.cluster], copy)?.status === 'running';
  const seen = isRunning ? asIfStopped(observation, container, copy) : observation;
  const start = { container, copy, from: null, inventory, state, observation: seen, now };
  return objections(start).every(({ blockable }) => blockable === true);
}
