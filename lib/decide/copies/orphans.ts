/**
 * Copies that run without a config: no list shows them, and no ordinary call can stop them (docs/dev/proxmox.md,
 * “Orphaned containers”). Pure.
 */

import { guestLabel, type GuestRef, type GuestKind } from '../../model/cluster/guest-kind.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { strandedAt } from '../../model/cluster/stranded.ts';
import type { Cluster, ProtectedGuest, OrphanPolicy } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { guestStep, onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice, type Step } from '../../util/advice.ts';
import { mayHaveVmid } from './clusters-and-vmids.ts';
import type { Copies } from './find-copies.ts';
import { copyName } from './names.ts';
import { returnConfigStep, strandedText } from './stranded.ts';

export interface Orphan {
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
}

/** Finds vmids in a node's netstat that no guest has there. Ordinarily there are none. */
export function findOrphans(view: ClusterView): Orphan[] {
  return view.nodes.flatMap(({ name: node, netstat }) =>
    (netstat ?? [])
      // A VM that is being migrated has interfaces on both nodes.
      .filter(
        (vmid) =>
          strandedAt(view, { node, vmid }) !== undefined ||
          !guestsAt(view, vmid).some((guest) => guest.node === node || guest.type === 'qemu'),
      )
      .map((vmid) => ({ node, vmid })),
  );
}

/** The orphans of one guest. `among`: all orphans of the view, if already computed. */
export function orphansOf(guest: ProtectedGuest, view: ClusterView, among = findOrphans(view)): Orphan[] {
  const hasGuestVmid = ({ vmid }: Pick<Orphan, 'vmid'>): boolean => mayHaveVmid(guest, view.cluster, vmid);
  const found = among.filter(hasGuestVmid);
  // A netstat does not show the kind, but all copies are of the same kind.
  return found.length > 0 && view.guests.find(hasGuestVmid)?.type === 'qemu'
    ? found.map((orphan) => ({ ...orphan, type: 'qemu' }))
    : found;
}

/** The inventory's policy for stopping a node's orphans. */
export function orphanPolicy(
  cluster: Pick<Cluster, 'nodes' | 'orphans'> | undefined,
  node: string,
): OrphanPolicy {
  return cluster?.nodes[node]?.orphans ?? cluster?.orphans ?? 'tell';
}

export interface OrphanStopInput {
  readonly guest: ProtectedGuest;
  readonly orphan: Orphan;
  readonly view: ClusterView;
  readonly copies: Copies;
  readonly way: Exclude<OrphanPolicy, 'tell'>;
}

/**
 * Why an orphan may not be stopped; null: it may. A later copy must be known to have the guest's data, since otherwise
 * the orphan could be the only copy.
 */
export function orphanStopProblem({ guest, orphan, view, copies, way }: OrphanStopInput): string | null {
  const { node, vmid } = orphan;
  const { current, pending, problems } = copies;
  if (guest.mode !== 'protect') return `${guest.name} has mode: ${guest.mode}, which allows no action`;
  if (view.via === null || !view.quorate) return 'no node with quorum responds';
  const at = view.nodes.find((n) => n.name === node);
  if (at?.online !== true || at.apiAnswers !== true) return `${node} has not rejoined the cluster`;
  if (way === 'stop' && orphan.type === 'qemu') return 'lxc-stop cannot stop a VM';
  if (problems.length > 0) return problems.join('; ');
  if (pending.length > 0) return 'a copy is being created';
  if (current === null || current.epoch === 0 || strandedAt(view, current) !== undefined)
    return `no copy of ${guest.name} has replaced the orphan, which may have the only current data`;
  const holder = view.guests.find((g) => g.vmid === vmid);
  const ours = [current, ...copies.superseded].some(
    (i) => i.cluster === view.cluster && i.node === holder?.node && i.vmid === vmid,
  );
  if (!ours)
    return `no node has a ProxWarden-managed config of ${guestLabel(orphan)}, so the orphan may have the only current data`;
  return way === 'reboot' ? rebootProblem(orphan, view) : null;
}

/** A reboot stops everything else on the node, and temporarily removes the node's vote. */
function rebootProblem({ node, vmid }: Orphan, { nodes, guests, standalone }: ClusterView): string | null {
  const beside = guests.filter((g) => g.node === node && g.status !== 'stopped' && !g.template);
  const more = (nodes.find((n) => n.name === node)?.netstat ?? []).filter(
    (id) => id !== vmid && !beside.some((g) => g.vmid === id),
  );
  if (beside.length > 0 || more.length > 0)
    return `a reboot of ${node} would stop other guests (${[...beside.map(guestLabel), ...more.map(String)].join(', ')})`;
  // A stopped guest may still be in use: it may be being restored, backed up or moved right now.
  const locked = guests.find((g) => g.node === node && g.lock !== null);
  if (locked !== undefined)
    return `${guestLabel(locked)} on ${node} is locked (${locked.lock ?? ''}), and a reboot would interrupt its task`;
  const left = nodes.filter((n) => n.online && n.name !== node).length;
  return standalone || left * 2 > nodes.length ? null : `without ${node} the cluster would lose quorum`;
}

/**
 * Names the orphan and the copy that it runs beside, with the operator's step. Without a current copy, that is to inspect
 * it: a token without VM.Audit gets incomplete lists without an error, so the guest may not be an orphan at all.
 */
export function describeOrphan(
  { name }: ProtectedGuest,
  orphan: Orphan,
  { current }: Pick<Copies, 'current'>,
  view: ClusterView,
): { readonly text: string; readonly next: Advice } {
  const { node, vmid } = orphan;
  const text = `${guestLabel(orphan)} is running on ${node} without a config (seen in netstat)`;
  if (current === null)
    return {
      text,
      next: advice`${toRun(onNode(node, guestStep(orphan, 'config')))}; if the config exists, the token lacks VM.Audit on /vms`,
    };
  const stop = onNode(node, stopOrphanStep(orphan));
  const isCurrent = current.cluster === view.cluster && current.node === node && current.vmid === vmid;
  const stranded = isCurrent ? strandedAt(view, current) : undefined;
  if (stranded === undefined)
    return { text: `${text}, in addition to ${copyName(current)}`, next: toRun(stop) };
  // The node was only disconnected, and this is the only copy.
  const { movedTo } = stranded;
  return {
    text: `${text}; ${strandedText(stranded)}`,
    next:
      movedTo === null
        ? advice`put its config back, which loses nothing; if that is impossible, run ${stop}, then ${proxwarden('failover', name)} to restore the newest backup`
        : advice`${toRun(onNode(node, returnConfigStep(view, current, movedTo.node)))}, which loses nothing`,
  };
}

/** The command for root on the orphan's node. Without a config, neither `pct` nor `qm` knows the guest. */
export function stopOrphanStep({ vmid, type }: GuestRef): Step {
  return shellStep(
    type === 'qemu' ? `kill $(cat /var/run/qemu-server/${vmid}.pid)` : `lxc-stop -k -n ${vmid}`,
    'stop-guest',
  );
}
