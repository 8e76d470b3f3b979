/**
 * Blocks an original's autostart by setting onboot=0. If its node has failed, a root shell writes that
 * (onboot-by-shell.ts). Without a root shell, an inert HA guard is set instead (ha-guard.ts).
 */

import { copiesOf } from '../../decide/copies/find-copies.ts';
import { isGuardInPlace } from '../../decide/copies/ha-guard.ts';
import { decideRetirement } from '../../decide/proof/autostart-block.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { strandedCopy } from '../../model/cluster/stranded.ts';
import { composeDescription, isRetired, parseLineage, RETIRED_TAG } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { notedAs, warning, type StepNote } from '../../model/step-note.ts';
import type { PveApi } from '../../pve/api.ts';
import { BlockedError, FailedError, messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { disableOnbootByShell } from '../copy/onboot-by-shell.ts';
import { assertSameGuest, type GuestContext } from '../operation/current-copy.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { setConfig, setTags } from '../operation/read-back.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { setGuard } from './ha-guard.ts';

/**
 * Sets onboot=0 with an explanatory note, and then a tag, which may be refused. `next`: the copy that takes over, if it
 * has the guest's own vmid. Idempotent.
 */
export async function retireOnline(
  context: GuestContext,
  api: PveApi,
  original: Pick<Copy, 'node' | 'vmid' | 'type'>,
  sentence: string,
  next?: string,
): Promise<void> {
  const { node, vmid } = original;
  const detail = await api.guestDetail(node, vmid, { signal: context.signal });
  assertSameGuest(context, detail);
  const tags = [...new Set([...detail.tags, RETIRED_TAG])];
  // A copy keeps its lineage line. Without it, nothing would identify it as a copy that must stay stopped.
  const own = parseLineage(detail.description);
  const line = own === null || next === undefined ? own : { ...own, next };
  const description = composeDescription({ sentence, line, previous: detail.description });
  await setConfig(context, api, original, { onboot: false, description });
  await setTags(context, api, original, tags);
}

/** Reverts `retireOnline` when the failover is rolled back. `onboot`: the previous value. Idempotent. */
export async function unretire(
  context: GuestContext,
  api: PveApi,
  original: Pick<Copy, 'node' | 'vmid' | 'type'>,
  { onboot, sentence }: { onboot: boolean | null; sentence: string },
): Promise<void> {
  const { node, vmid } = original;
  const detail = await api.guestDetail(node, vmid, { signal: context.signal });
  assertSameGuest(context, detail);
  const enableOnboot = onboot === true && !detail.onboot ? { onboot: true } : {};
  const own = parseLineage(detail.description);
  const line = own === null ? null : { ...own, next: undefined };
  const notesChange = isRetired(detail)
    ? { description: composeDescription({ sentence, line, previous: detail.description }) }
    : {};
  const changes = { ...enableOnboot, ...notesChange };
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
 * Blocks the autostart of an original on a failed node, without an HA guard if possible. If the inventory accepts that
 * the original may start when its node recovers, failing to set the guard is only a warning. Otherwise throws like
 * `setGuard`.
 */
export async function guardOriginal(
  context: OperationContext,
  api: PveApi,
  original: Copy,
): Promise<StepNote> {
  const off = await disableOnbootByShell(context, api, original);
  if (off !== null) return off;
  try {
    return await setGuard(context, api, original, context.op.id);
  } catch (error) {
    const accepted = context.guest.failover.returnRisk === 'accepted';
    rethrowUnlessStepFailed(error, context.signal);
    if (!accepted) throw error;
    return warning(
      `cannot set an autostart block (${messageOf(error)}); ${guestLabel(original)} may start when ${original.node} recovers, a risk that the inventory accepts`,
    );
  }
}

/** Sets onboot=0 in a stranded copy's config, on the node to which it was moved. The start checks the result. Idempotent. */
export async function blockMovedConfig(
  context: OperationContext,
  observation: Observation,
  copy: Copy,
): Promise<StepNote> {
  const node = strandedCopy(observation, copy)?.movedTo?.node;
  if (node === undefined)
    return { note: `the config of ${guestLabel(copy)} has changed again`, result: 'skipped' };
  const api = await quorateApi(context, copy.cluster);
  assertSameGuest(context, await api.guestDetail(node, copy.vmid, { signal: context.signal }));
  await setConfig(context, api, { ...copy, node }, { onboot: false });
  return `${guestLabel(copy)} on ${node} has onboot=0`;
}

/**
 * Blocks the autostart of superseded copies on unresponsive nodes, where their onboot=0 cannot be read and so does not
 * count. Throws FailedError if one cannot be blocked. These blocks survive a rollback: `reconcile` removes them when
 * the node recovers.
 */
export async function guardSuperseded(
  context: OperationContext,
  isMeant: (old: Copy) => boolean = () => true,
): Promise<StepNote> {
  const { guest, state } = context;
  const observation = await observeGuestFresh(context, guest);
  const seen = copiesOf(guest, observation, state.read().containers[guest.name]);
  const message: StepNote[] = [];
  // A copy that is still in the phase `restored` has no autostart.
  for (const old of seen.superseded.filter((copy) => copy.phase !== 'restored' && isMeant(copy))) {
    const view = observation.clusters[old.cluster];
    if (view === undefined) throw new FailedError(`cluster ${old.cluster} is unreachable`);
    if (apiResponds(view, old.node)) continue;
    if (isGuardInPlace(view, old.node, old.vmid)) continue;
    const { retire, gate, settled } = decideRetirement(guest, old, view, false, {
      state: state.read(),
      observation,
    });
    if (retire === 'ha-guard') {
      const api = await quorateApi(context, old.cluster);
      message.push(await guardOriginal(context, api, old));
    } else if (retire === 'onboot-off' && !settled)
      message.push(await blockMovedConfig(context, observation, old));
    else if (!settled) throw new BlockedError(gate.evidence, { hint: gate.flip ?? undefined });
  }
  const [first] = message;
  if (first === undefined) return { note: 'no old copy needs an autostart block', result: 'skipped' };
  const note = message.map((stepNote) => notedAs(stepNote).note).join('; ');
  return typeof first === 'string' ? note : { ...first, note };
}
