/**
 * The place of a config does not overrule an outage that a poll has seen. The state records each current copy that was
 * listed on a failed node. If its config is then deleted, or moved to a node that does not run it, the view lists the
 * copy where it last ran. Its proof, its backups and its home therefore remain those of any failed node's guest. Pure.
 */

import { configPath, guestLabel } from '../../model/cluster/guest-kind.ts';
import { guestsAt, listedAt } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, GuestView } from '../../model/cluster/observation.ts';
import { strandedAt, type StrandedCopy } from '../../model/cluster/stranded.ts';
import type { Copy } from '../../model/decision.ts';
import { chained, shellStep } from '../../model/steps/steps.ts';
import type { Step } from '../../util/advice.ts';
import { isGuardInPlace } from './ha-guard.ts';

/** The view with these copies listed on the nodes where they last ran, and nowhere else. `name`: that of their guest. */
export function listWhereTheyRan(
  view: ClusterView,
  copies: readonly (Copy & { readonly name: string })[],
): ClusterView {
  if (copies.length === 0) return view;
  const isOther = ({ vmid }: { readonly vmid: number }): boolean =>
    copies.every((copy) => copy.vmid !== vmid);
  const entries = copies.map(({ name, node, vmid, type = 'lxc' }): GuestView => {
    const netstat = view.nodes.find((each) => each.name === node)?.netstat;
    const status = netstat == null ? 'unknown' : netstat.includes(vmid) ? 'running' : 'stopped';
    return { vmid, type, node, name, status, tags: [], lock: null, template: false, memMax: null };
  });
  return {
    ...view,
    guests: [...view.guests.filter(isOther), ...entries],
    lineages: view.lineages.filter(isOther),
    unread: view.unread.filter(isOther),
  };
}

/** Whether a recorded outage no longer matters, because a responding node shows what has become of the copy. */
export function hasOutageEnded(view: ClusterView | undefined, copy: Copy): boolean {
  if (view?.quorate !== true || strandedAt(view, copy) !== undefined) return false;
  const [{ node } = copy] = guestsAt(view, copy.vmid);
  return apiResponds(view, node);
}

/** Whether a node of the cluster has read the list that shows the copy on its node. */
export function isListedByCluster(view: ClusterView | undefined, copy: Copy): boolean {
  return view?.via != null && listedAt(view, copy) !== undefined;
}

/** Whether the node is no longer a member of the cluster, or the cluster has been dissolved. */
export function hasLeftCluster({ nodes }: Pick<ClusterView, 'nodes'>, node: string): boolean {
  return nodes.length > 0 && nodes.every(({ name }) => name !== node);
}

/**
 * Why nothing can keep a copy from starting if its node boots with the configs on its own disk; null: an autostart block
 * is possible, or the usual rules decide.
 */
export function whyUnblockable(view: ClusterView | undefined, copy: Copy): string | null {
  if (view === undefined) return null;
  const entry = strandedAt(view, copy);
  if (entry !== undefined) return strandedText(entry);
  return view.standalone && view.via !== null && hasLeftCluster(view, copy.node)
    ? `${copy.node} is no longer in a cluster with the other nodes`
    : null;
}

/** Whether a moved config is known to stay stopped. Its new node may have replicas of the disks. */
export function isMovedConfigBlocked(view: ClusterView, { copy, movedTo }: StrandedCopy): boolean {
  return movedTo?.onboot != null && (!movedTo.onboot || isGuardInPlace(view, copy.node, copy.vmid));
}

export function strandedText({ copy, movedTo }: StrandedCopy): string {
  const what = `the config of ${guestLabel(copy)}`;
  return `${what} was ${movedTo === null ? 'deleted' : `moved to ${movedTo.node}`} during the outage of ${copy.node}`;
}

/** Reunites a moved config with its disks. The directory of a removed node may be gone. */
export function returnConfigStep(view: ClusterView, copy: Copy, holder: string): Step {
  const [from, to] = [holder, copy.node].map((node) => `/etc/pve/${configPath(node, copy)}`);
  const move = shellStep(`mv ${from} ${to}`, 'second-copy');
  return hasLeftCluster(view, copy.node)
    ? chained([shellStep(`mkdir -p ${to?.replace(/\/[^/]+$/, '')}`, 'none'), move])
    : move;
}
