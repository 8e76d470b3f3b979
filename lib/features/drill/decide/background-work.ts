/**
 * Whether a test, a new standby or a rehearsal may begin by itself now: nothing else may need the room and the time
 * more. Pure.
 */
import type { Decision } from '../../../model/decision.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { Operation } from '../../../model/operation.ts';
import type { State } from '../../../model/state/state.ts';
import { maintenanceGate, nodeInMaintenance } from '../../../decide/suspensions.ts';
import { missedFailoversIn } from '../../../model/cluster/outdated-view.ts';
import { outdatedText } from '../../../decide/copies/outdated-view.ts';

export interface BackgroundWorkInput {
  readonly state: Pick<State, 'paused' | 'maintenance'>;
  readonly observation: Observation;
  readonly decisions: readonly Decision[];
  /** All operations that are under way. */
  readonly running: readonly Operation[];
}

/** Why a test or a standby has to wait now, in a sentence; null: it needn't. A container that merely stays down is no reason. */
export function whyBackgroundWorkWaits({
  state,
  decisions,
  running,
}: Omit<BackgroundWorkInput, 'observation'>): string | null {
  if (state.paused !== null) return 'ProxWarden is paused';
  const other = running.find(({ data }) => data.left !== true);
  if (other !== undefined) return `${other.id} (${other.kind} of ${other.container}) is under way`;
  const soon = decisions.find(isAboutToAct);
  return soon === undefined ? null : `${soon.container} may be failed over soon: ${soon.verdict.reason}`;
}

/**
 * Whether the container may be acted on soon. One that is blocked, inconclusive or in maintenance may stay so for
 * weeks, so it holds nothing up.
 */
function isAboutToAct({ kind, verdict, gates }: Decision): boolean {
  if (kind !== 'wait') return kind !== 'none' && kind !== 'blocked';
  return verdict.kind !== 'inconclusive' && !gates.some(({ gate, ok }) => gate === 'maintenance' && !ok);
}

/** Whether the container is well, in a cluster with quorum, and nobody is at work on it or on its node. */
export function isHealthyAndIdle(
  { state, observation, decisions }: BackgroundWorkInput,
  container: string,
): boolean {
  const found = decisions.find((decision) => decision.container === container);
  if (found === undefined) return false;
  const { kind, verdict, current } = found;
  return (
    kind === 'none' &&
    verdict.kind !== 'unhealthy' &&
    observation.clusters[current?.cluster ?? '']?.quorate === true &&
    maintenanceGate({ state, observation, container, current, now: observation.at }) === null
  );
}

/** Why nothing can be restored on a node now, in a sentence; null: a restore can begin. */
export function whyNodeCannotRestore(
  { state, observation }: Pick<BackgroundWorkInput, 'state' | 'observation'>,
  place: { readonly cluster: string; readonly node: string },
): string | null {
  const { cluster, node } = place;
  const view = observation.clusters[cluster];
  if (view?.quorate !== true) return view?.problems[0] ?? `no node of cluster ${cluster} has quorum`;
  const [missed] = missedFailoversIn(view);
  if (missed !== undefined) return outdatedText(view, missed);
  const there = view.nodes.find(({ name }) => name === node);
  if (there?.online !== true || there.apiAnswers !== true) return `node ${node} does not answer`;
  return nodeInMaintenance({ state, observation, now: observation.at }, place)?.why ?? null;
}
