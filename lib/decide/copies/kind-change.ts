/**
 * Notices a container that has become a virtual machine, or the other way round: once a guest has been deleted,
 * anybody may take its vmid. Pure.
 */
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Copy } from '../../model/decision.ts';
import { guestLabel, type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView, GuestView } from '../../model/cluster/observation.ts';

/**
 * The guest with the container's own vmid, if it can be the original; all copies are of one kind. While the
 * original's node answers, the cluster's word counts. Once that node is silent, a guest of another kind may be
 * somebody else's: `doubt`.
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
    doubt: `${name} was ${guestLabel(before)} on ${before.node}, which is silent, and its vmid is that of ${guestLabel(other)} on ${other.node} now: if that is ${name}, say so with \`proxwarden ack ${name} --forget-copy\``,
  };
}

export function isSameKind({ type = 'lxc' }: Pick<GuestRef, 'type'>, other: Pick<GuestRef, 'type'>): boolean {
  return type === (other.type ?? 'lxc');
}
