/** Predicts the start gate's result for a copy that `restore --start` has not restored yet. Pure. */

import { isHaSidOf } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Copy } from '../../model/decision.ts';
import { proxwarden, type FlagsOf } from '../../model/steps/actions.ts';
import { chained, guestStep, onNode } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { targetLabel } from '../copies/clusters-and-vmids.ts';
import { hasGuardComment } from '../copies/ha-guard.ts';
import { removeHaEntryStep } from '../remedies/ha-entries.ts';
import { startObjections, type StartInput } from './start.ts';

export interface StartRefusal {
  readonly reasons: readonly string[];
  readonly fix: Advice | undefined;
}

/** `backup`: the options with which `failover` takes the same backup. null: the copy could be started. */
export function refusalBeforeRestore(
  input: StartInput & { readonly from: Copy },
  backup: FlagsOf<'failover'>,
): StartRefusal | null {
  const against = startObjections(input).filter(({ isAboutCopy }) => isAboutCopy !== true);
  if (against.length === 0) return null;
  const fix = fixOf(input, backup) ?? against.find(({ next }) => next !== undefined)?.next;
  return { reasons: against.map(({ text }) => text), fix };
}

function fixOf(
  { guest, copy, from, observation }: StartInput & { readonly from: Copy },
  backup: FlagsOf<'failover'>,
): Advice | undefined {
  const entries = [from, copy]
    .flatMap(
      ({ cluster, vmid }) =>
        observation.clusters[cluster]?.ha.filter(({ sid }) => isHaSidOf(sid, vmid)) ?? [],
    )
    .filter((entry) => entry.state !== 'ignored' && !hasGuardComment(entry));
  const commands = entries.map(removeHaEntryStep);
  if (detailOfCopy(observation, from)?.onboot === true) commands.push(guestStep(from, 'set', '--onboot 0'));
  const isOnline = apiResponds(observation.clusters[from.cluster], from.node);
  if (commands.length > 0)
    return advice`run ${onNode(isOnline ? from.node : copy.node, chained(commands))}, then repeat this command`;
  return isOnline
    ? undefined
    : advice`run ${proxwarden('failover', guest.name, { to: targetLabel(copy, guest.cluster), ...backup })} instead, which also fences ${from.node} and keeps the old copy stopped`;
}
