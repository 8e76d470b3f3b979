/** Connects a copy to the bridges of its node, and reads that back. */

import type { BridgePlan } from '../../../decide/placement/bridges.ts';
import { guestLabel, type GuestRef } from '../../../model/cluster/guest-kind.ts';
import { bridgeOf, withBridges, type Nets } from '../../../model/cluster/nets.ts';
import type { PveApi } from '../../../pve/api.ts';
import { BlockedError, FailedError } from '../../../util/errors.ts';
import type { OperationContext } from '../../operation/steps.ts';

/** The network cards that the restore has to replace. Throws BlockedError if a bridge cannot be translated. */
export async function replacedNets(
  { op, signal }: OperationContext,
  api: PveApi,
  { node, volid }: { readonly node: string; readonly volid: string },
  { changes, issues: [issue] }: BridgePlan,
): Promise<Nets> {
  if (issue !== undefined)
    throw new BlockedError(`${op.container}: ${issue.what}`, { hint: issue.fix ?? undefined });
  if (Object.keys(changes).length === 0) return {};
  const nets = withBridges(await api.nets(node, { volid }, { signal }), changes);
  return Object.fromEntries(Object.entries(nets).filter(([key]) => key in changes));
}

/** Throws FailedError unless each of the `wanted` cards is on its bridge. */
export async function assertBridges(
  { signal }: OperationContext,
  api: PveApi,
  copy: GuestRef & { readonly node: string },
  wanted: Nets,
): Promise<void> {
  if (Object.keys(wanted).length === 0) return;
  const actual = await api.nets(copy.node, { vmid: copy.vmid }, { signal });
  for (const [key, net] of Object.entries(wanted)) {
    const found = bridgeOf(actual[key] ?? '');
    if (found !== bridgeOf(net))
      throw new FailedError(
        `${key} of ${guestLabel(copy)} on ${copy.node} is on bridge ${found ?? 'none'} instead of ${bridgeOf(net) ?? 'none'}`,
      );
  }
}
