/** Keeps the alerts whose condition a poll could neither see nor rule out. Only what was seen to end gets an all-clear. Pure. */

import { hasConnectivity } from '../../../decide/health/connectivity.ts';
import { isUnmeasured } from '../../../decide/placement/low-space.ts';
import type { ClusterView, Observation } from '../../../model/cluster/observation.ts';
import { conditionOf, type Condition } from '../../../model/conditions.ts';
import type { Need } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { DAY_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';

interface Poll {
  readonly state: Pick<State, 'needs' | 'containers'>;
  readonly observation: Observation;
  readonly busy?: ReadonlyMap<string, string>;
}

const UNSEEN = 'no node with quorum responds';

/** Returns `alerts`, and the stored ones that are unknown now. */
export function withUnverified(alerts: readonly Alert[], poll: Poll): Alert[] {
  const present = new Set(alerts.map(({ key }) => key));
  const unknown = Object.entries(poll.state.needs).flatMap(([key, need]) => {
    const condition = conditionOf(key);
    if (condition === null || present.has(condition.key) || need.dormant === true) return [];
    const why = whyUnknown(condition, need, poll);
    return why === null ? [] : [unverifiedAlert({ ...need, key: condition.key }, why)];
  });
  return [...alerts, ...unknown];
}

/** An isolated node cannot repeat the daily check, perhaps for days. */
export function withUnverifiedFindings(needs: State['needs']): State['needs'] {
  const entries = Object.entries(needs).map(([key, need]): [string, Need] => {
    if (conditionOf(key)?.kind !== 'ahead') return [key, need];
    const { next: _next, ...known } = need;
    const { text } = unverifiedAlert({ ...need, key: 'ahead' }, 'this node cannot run the daily check now');
    return [
      key,
      { ...known, text, about: need.about && { ...need.about, state: 'unknown' }, isUnknown: true },
    ];
  });
  return Object.fromEntries(entries);
}

/** The alert without its claims and advice. It is only ever sent as a reminder. */
export function unverifiedAlert(
  {
    key,
    container,
    title,
    about,
    parts,
    isAboutCopies,
    reminderMs = DAY_MS,
  }: Pick<Alert, 'key' | 'reminderMs'> &
    Pick<Need, 'container' | 'title' | 'about' | 'parts' | 'isAboutCopies'>,
  why: string,
): Alert {
  const text = `this is the last known state; it is not verified, because ${why}`;
  return {
    key,
    container,
    title,
    about: about === undefined ? null : { ...about, state: 'unknown' },
    text,
    parts,
    isAboutCopies,
    reminderMs,
    delayMs: Infinity,
    isUnknown: true,
  };
}

/** Null: the poll would have shown the condition. */
function whyUnknown(
  { seenIn, name: subject }: Condition,
  need: Need,
  { state, observation, busy }: Poll,
): string | null {
  const [name = '', place = ''] = subject.split('/');
  const inCluster = (cluster: string, why: (view: ClusterView) => string | null): string | null => {
    const view = observation.clusters[cluster];
    if (view === undefined) return null;
    return view.via === null ? UNSEEN : why(view);
  };
  switch (seenIn) {
    case 'state':
      return null;
    case 'storage':
      return inCluster(name, (view) => (isUnmeasured(view, place) ? 'its free space cannot be read' : null));
    case 'ha':
      return inCluster(name, ({ haProblem }) => haProblem ?? null);
    case 'cluster':
      return inCluster(name, () => null);
    case 'node':
      return inCluster(name, ({ nodes }) =>
        nodes.some((node) => node.name === place && (node.uptimeSeconds === null || node.apiAnswers !== true))
          ? `${place} does not respond`
          : null,
      );
    case 'network':
      return hasConnectivity(observation) ? null : inCluster(name, () => null);
    case 'any-cluster':
      return Object.values(observation.clusters).every(({ nodes }) => nodes.length === 0) ? UNSEEN : null;
    case 'copies': {
      const { current, verdict } = state.containers[name] ?? {};
      // The alert of a guest that is not healthy stays anyway.
      if (need.isAboutCopies !== true || current == null || verdict?.kind !== 'healthy') return null;
      if (busy?.has(name) === true) return 'an operation is working on the guest';
      return inCluster(current.cluster, whyCopiesUnread);
    }
  }
}

function whyCopiesUnread({ nodes, unread, haProblem }: ClusterView): string | null {
  const silent = nodes.find(
    ({ name, online, apiAnswers }) =>
      online && (apiAnswers === false || unread.some(({ node }) => node === name)),
  );
  return silent === undefined ? (haProblem ?? null) : `the guests on ${silent.name} cannot be read`;
}
