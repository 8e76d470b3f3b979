/**
 * Makes sure that an original cannot start again by itself: sets onboot=0. If its node is dead, a root shell writes that
 * (kept-off.ts); if there is none, an inert HA guard is set (ha-guard.ts).
 */
import { ctOrVm } from '../../model/guest-kind.ts';
import { apiAnswers } from '../../model/alive.ts';
import { composeDescription, isRetired, parseLineage, RETIRED_TAG } from '../../model/lineage.ts';
import { incarnationsOf } from '../../decide/copies/incarnations.ts';
import type { Incarnation } from '../../model/decision.ts';
import { guardInPlace } from '../../decide/nodes/ha-guard.ts';
import { retirement } from '../../decide/proof/return.ts';
import { BlockedError, FailedError, messageOf, rethrowUnlessStepFailed } from '../../errors.ts';
import type { PveApi } from '../../pve/api.ts';
import type { ActContext } from '../operation/context.ts';
import { setGuard } from './ha-guard.ts';
import { keepOff } from '../copy/kept-off.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { setConfig, setTags } from '../operation/read-back.ts';
import { observeClosely } from '../operation/observe-closely.ts';
import { notedAs, warning, type StepNote } from '../../model/step-note.ts';

/**
 * Sets onboot=0 with a sentence about what happened, and then a tag, which may be refused. `next`: the copy that takes over, if
 * that has the container's own vmid. Idempotent.
 */
export async function retireAlive(
  context: ActContext,
  api: PveApi,
  original: Pick<Incarnation, 'node' | 'vmid' | 'type'>,
  sentence: string,
  next?: string,
): Promise<void> {
  const { node, vmid } = original;
  const detail = await api.guestDetail(node, vmid, { signal: context.signal });
  const tags = [...new Set([...detail.tags, RETIRED_TAG])];
  // A copy keeps its line. Without it nobody would know that it is an incarnation which has to stay down.
  const own = parseLineage(detail.description);
  const line = own === null || next === undefined ? own : { ...own, next };
  const description = composeDescription({ sentence, line, previous: detail.description });
  await setConfig(context, api, original, { onboot: false, description });
  await setTags(context, api, original, tags);
}

/** Reverts `retireAlive` when the failover is undone. `onboot`: the value from before. Idempotent. */
export async function unretire(
  context: ActContext,
  api: PveApi,
  original: Pick<Incarnation, 'node' | 'vmid' | 'type'>,
  { onboot, sentence }: { onboot: boolean | null; sentence: string },
): Promise<void> {
  const { node, vmid } = original;
  const detail = await api.guestDetail(node, vmid, { signal: context.signal });
  const turnOn = onboot === true && !detail.onboot ? { onboot: true } : {};
  const own = parseLineage(detail.description);
  const line = own === null ? null : { ...own, next: undefined };
  const words = isRetired(detail)
    ? { description: composeDescription({ sentence, line, previous: detail.description }) }
    : {};
  const changes = { ...turnOn, ...words };
  if (Object.keys(changes).length > 0) await setConfig(context, api, original, changes);
  if (detail.tags.includes(RETIRED_TAG))
    await setTags(
      context,
      api,
      original,
      detail.tags.filter((tag) => tag !== RETIRED_TAG),
    );
}

/**
 * Keeps an original down whose node is dead, without a guard if possible. If the inventory accepts that the original may start
 * when the node returns, a guard that can't be set is only a warning; else this throws as `setGuard` does.
 */
export async function guardOriginal(
  context: OperationContext,
  api: PveApi,
  original: Incarnation,
): Promise<StepNote> {
  const off = await keepOff(context, api, original);
  if (off !== null) return off;
  try {
    return await setGuard(context, api, original, context.op.id);
  } catch (error) {
    const accepted = context.container.failover.returnRisk === 'accepted';
    rethrowUnlessStepFailed(error, context.signal);
    if (!accepted) throw error;
    return warning(
      `${ctOrVm(original)} may start when ${original.node} returns, which the inventory accepts; ProxWarden could not set a guard all the same (${messageOf(error)})`,
    );
  }
}

/**
 * Guards the superseded incarnations whose nodes are silent, since their onboot=0 can't be read there and doesn't count. Throws
 * FailedError when one can't be guarded. These guards stay when the operation is undone; `reconcile` removes them when the node
 * is back.
 */
export async function guardSuperseded(
  context: OperationContext,
  isMeant: (old: Incarnation) => boolean = () => true,
): Promise<StepNote> {
  const { container, state } = context;
  const observation = await observeClosely(context, container);
  const seen = incarnationsOf(container, observation, state.read().containers[container.name]);
  const said: StepNote[] = [];
  // A copy that is still in the phase `restored` has no autostart.
  for (const old of seen.superseded.filter((one) => one.phase !== 'restored' && isMeant(one))) {
    const view = observation.clusters[old.cluster];
    if (view === undefined) throw new FailedError(`cluster ${old.cluster} can't be seen`);
    if (apiAnswers(view, old.node)) continue;
    if (guardInPlace(view, old.node, old.vmid)) continue;
    const { retire, gate, settled } = retirement(container, old, view, false, state.read());
    if (retire === 'ha-guard') {
      const api = await quorateApi(context, old.cluster);
      said.push(await guardOriginal(context, api, old));
    } else if (!settled) throw new BlockedError(gate.evidence, { hint: gate.flip ?? undefined });
  }
  const [first] = said;
  if (first === undefined) return 'no older copy needs a guard';
  const note = said.map((one) => notedAs(one).note).join('; ');
  return typeof first === 'string' ? note : { ...first, note };
}
