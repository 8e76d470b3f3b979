/** Detects a container that has become a VM, or vice versa: the vmid of a deleted guest can be reused. Pure. */
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Copy } from '../../model/decision.ts';
import { guestLabel, isSameKind } from '../../model/cluster/guest-kind.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView, GuestView } from '../../model/cluster/observation.ts';

/**
 * The guest on the inventory's vmid, if it can be the original; all copies are of the same kind. While the original's
 * node responds, the cluster's list is trusted. Once that node is unreachable, a guest of the other kind may be
 * unrelated, which `doubt` reports.
 */
export function guestOnOwnVmid(
  { name, vmid }: Pick<ProtectedGuest, 'name' | 'vmid'>,
  view: ClusterView | undefined,
  { copy, known }: { readonly copy: Copy | undefined; readonly known: Copy | null },
): { readonly guest: GuestView | undefined; readonly doubt: string | null } {
  const listed = view === undefined ? [] : guestsAt(view, vmid);
  const [other] = listed;
  const before = copy ?? known;
  const guest = before === null ? other : listed.find((candidate) => isSameKind(candidate, before));
  if (before === null || guest !== undefined || other === undefined || copy !== undefined || before.epoch > 0)
    return { guest, doubt: null };
  if (apiResponds(view, before.node)) return { guest: other, doubt: null };
  return {
    guest: undefined,
    doubt: `${name} was ${guestLabel(before)} on ${before.node}, which does not respond, and its vmid now belongs to ${guestLabel(other)} on ${other.node}; if that guest is ${name}, run \`proxwarden ack ${name} --forget-copy\``,
  };
}
