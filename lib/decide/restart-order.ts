/**
 * Orders the restarts of containers that fail on living nodes. When one service needs another, both fail, and only
 * one has to be restarted: mostly the silent one, while the others send pages about it. Pure.
 */
import type { Decision } from '../model/decision.ts';
import type { Observation } from '../model/observation.ts';
import { formatAgo } from '../units.ts';
import { notYet, stopAt } from './gate.ts';
import type { Assessment, DecideInput } from './case.ts';
import { sendsPage } from './health/answers.ts';
import { knownOffline } from './health/verdict.ts';

/** By then a restart has stopped, started and answered, or never will. */
const RESTART_MAX_MS = 600_000;
const FLIP = 'the next run goes on';

type Around = Pick<DecideInput, 'observation' | 'state' | 'busy' | 'underWay' | 'now'>;

/** Puts containers that send an error page last, since the first ones use up the limits. */
export function pagesLast(
  assessments: readonly Assessment[],
  { probes }: Pick<Observation, 'probes'>,
): Assessment[] {
  const last = ({ container: { name }, verdict }: Assessment): boolean =>
    verdict.kind === 'unhealthy' && sendsPage(probes[name] ?? []);
  return [...assessments.filter((one) => !last(one)), ...assessments.filter(last)];
}

/**
 * Allows one restart in place at a time, and none while another one is under way. Containers that send an error page
 * come after those that are silent or refuse, even where they would be moved.
 */
export function oneByOne(decisions: readonly Decision[], around: Around): Decision[] {
  const fails = decisions.filter(
    ({ verdict, current }) =>
      verdict.kind === 'unhealthy' &&
      current !== null &&
      !knownOffline(around.observation, current.cluster, current.node),
  );
  const isPage = ({ container }: Decision): boolean => sendsPage(around.observation.probes[container] ?? []);
  const restarts = fails.filter(({ kind }) => kind === 'restart');
  const restarting = underWayOf(around);
  const silent = fails.filter((one) => !isPage(one));
  const [next] = [...restarts.filter((one) => !isPage(one)), ...restarts];
  const waitsFor = (one: Decision): string | null => {
    const isMove = one.kind === 'failover' && one.action?.sourceAlive === true;
    if (one.kind !== 'restart' && !(isMove && isPage(one))) return null;
    if (restarting !== null) return restarting;
    const first = silent.find((other) => isDue(other) || (isMove && around.busy.has(other.container)));
    if (first !== undefined && isPage(one))
      return `${first.container} comes first: ${one.container} answers, with an error, and may only need ${first.container}`;
    return one.kind === 'restart' && one !== next && next !== undefined
      ? `${next.container} is restarted first`
      : null;
  };
  return decisions.map((one) => {
    const why = waitsFor(one);
    return why === null ? one : stopAt(one, 'wait', notYet('order', why, FLIP));
  });
}

/** The restart in place that is under way; null: none is. */
function underWayOf({ state, busy, underWay, now }: Around): string | null {
  for (const name of busy.keys()) {
    const at = state.containers[name]?.restartedAt ?? null;
    const isMoved = underWay.some(({ container }) => container === name);
    if (at !== null && !isMoved && Math.abs(now - at) < RESTART_MAX_MS)
      return `${name} was restarted ${formatAgo(at, now)}, and has not answered yet`;
  }
  return null;
}

/** Whether ProxWarden is about to act on the container, or still counts its failures. */
function isDue({ kind, gates }: Decision): boolean {
  const stuck = gates.filter(({ ok }) => !ok);
  return kind === 'wait'
    ? stuck.every(({ gate }) => gate === 'grace')
    : kind === 'start' || kind === 'restart' || kind === 'failover';
}
