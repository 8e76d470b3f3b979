/**
 * Handles a half-made copy whose target died in the middle of its restore, so that nobody can look at it. If the original's
 * node comes back meanwhile, the guard keeps the original down as long as that copy counts, since another runner may be at work
 * on it.
 */
import { ctOrVm, haSid, pctOrQm } from '../../model/guest-kind.ts';
import { copyName } from '../../decide/copies/names.ts';
import { apiAnswers } from '../../model/alive.ts';
import { ourGuard } from '../../decide/nodes/ha-guard.ts';
import { proofOf } from '../../decide/proof/proof.ts';
import { isUnstarted, type Incarnations } from '../../decide/copies/incarnations.ts';
import type { Incarnation, Proof } from '../../model/decision.ts';
import type { Container } from '../../model/inventory.ts';
import { detailOfCopy } from '../../model/lookup.ts';
import { fencesOf } from '../../model/node.ts';
import type { Observation } from '../../model/observation.ts';
import type { ActContext } from '../operation/context.ts';
import type { Finding } from './finding.ts';

type Context = Pick<ActContext, 'inventory' | 'operations' | 'runtime' | 'state'>;

/**
 * The unfinished copies that may still take over. A copy cannot if it is ProxWarden's own and its start was never requested. If
 * another host may have restored it instead, its node must also be fenced.
 */
export function countingCopies(
  context: Context,
  container: Container,
  { pending }: Incarnations,
  observation: Observation,
): readonly Incarnation[] {
  const record = context.state.read().containers[container.name];
  return pending.filter((one) => {
    if (isUnstarted(one, record)) return false;
    return !isGivenUp(context, one) || proofAt(context, container, one, observation).level < 3;
  });
}

/** Why an original stays down although its node is back, and the command that ends this; null: this copy is not the reason. */
export function keptDown(
  context: Context,
  container: Container,
  { current }: Incarnations,
  half: Incarnation,
  observation: Observation,
): Finding | null {
  const view = current === null ? undefined : observation.clusters[current.cluster];
  if (current === null || view === undefined || !apiAnswers(view, current.node)) return null;
  if (apiAnswers(observation.clusters[half.cluster], half.node)) return null;
  if (detailOfCopy(observation, current)?.status !== 'stopped' || ourGuard(view, current) === null)
    return null;
  const { node } = current;
  const what = `${copyName(current, container.cluster)} stays down, although ${node} is back: ${half.node} died while ${half.operation ?? 'another run'} restored ${ctOrVm(half)} there`;
  const todo = isGivenUp(context, half)
    ? `it starts once ${half.node} is back or proven off: ${wayOff(context, container, half, observation)}`
    : `if no other runner is at it, on ${node}: \`ha-manager remove ${haSid(current)}\`, \`${pctOrQm(current, 'start')}\``;
  return { container: container.name, text: `${what}; ${todo}`, act: null };
}

function isGivenUp({ operations }: Context, { operation }: Incarnation): boolean {
  const op = operations.list().operations.find(({ id }) => id === operation);
  return op !== undefined && op.status !== 'running' && !op.data.startAsked && op.data.started.length === 0;
}

function proofAt(
  { inventory, runtime, state }: Context,
  { name }: Container,
  incarnation: Incarnation,
  observation: Observation,
): Proof {
  return proofOf({
    incarnation,
    observation,
    probes: observation.probes[name] ?? [],
    inventory,
    state: state.read(),
    now: runtime.clock.now(),
  });
}

function wayOff(context: Context, container: Container, half: Incarnation, observation: Observation): string {
  const { node } = half;
  return fencesOf(context.inventory, half).some(({ driver }) => driver !== 'manual')
    ? `\`proxwarden fence off ${node} --yes ${node}\``
    : (proofAt(context, container, half, observation).raise[0] ?? `bring ${node} back`);
}
