/**
 * Finds copies that somebody has migrated with Proxmox VE's own means: same cluster, same vmid, and another node than
 * their line names. Pure.
 *
 * A vmid's config is unique in a cluster, so it is the same copy. But it may still run on its old node: a config can be
 * moved away from a node that is merely cut off (PROXMOX.md). So nothing is started until the old node itself responds
 * and its netstat shows nothing of the vmid.
 */
import type { Incarnation } from '../../model/decision.ts';
import { ctOrVm, kindOnly, type GuestKind } from '../../model/guest-kind.ts';
import type { Container } from '../../model/inventory.ts';
import { isAtHome, type Lineage } from '../../model/lineage.ts';
import { guestsAt } from '../../model/lookup.ts';
import type { ClusterView, Observation } from '../../model/observation.ts';
import { isOneKind } from './kind.ts';

interface Move {
  readonly from: string;
  readonly to: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
}

export interface Migrated extends Move {
  readonly cluster: string;
  readonly line: Lineage;
  /** Why the new node may not be recorded in the copy's line, as a sentence; null: it may. */
  readonly problem: string | null;
}

/** All migrated copies of a container. */
export function migratedCopies(container: Container, observation: Observation): Migrated[] {
  return Object.values(observation.clusters).flatMap((view) =>
    view.lineages.flatMap(({ node, vmid, line, type }): Migrated[] => {
      const { cluster } = view;
      if (line.container !== container.name || line.cluster !== cluster) return [];
      if (line.vmid !== vmid || line.node === node) return [];
      const move = { from: line.node, to: node, vmid, ...kindOnly({ type }) };
      const problem = isAtHome(line, { cluster, node, vmid })
        ? mayStillRun(view, move)
        : `${moveText(move)} before its first start; migrate it back, or delete it`;
      return [{ ...move, cluster, line, problem }];
    }),
  );
}

/**
 * The copy that the state knows, on the node that lists its vmid now. That matters when the notes can't be read there.
 * With `same-vmid`, the guest on another node may be another copy.
 */
export function whereItIsNow(
  container: Container,
  observation: Observation,
  known: Incarnation | null,
): { readonly known: Incarnation | null; readonly problem: string | null } {
  const view = known === null ? undefined : observation.clusters[known.cluster];
  if (
    known === null ||
    known.epoch === 0 ||
    view === undefined ||
    container.failover.identity === 'same-vmid'
  )
    return { known, problem: null };
  const guest = guestsAt(view, known.vmid).find((one) => isOneKind(one, known));
  if (guest === undefined || guest.node === known.node) return { known, problem: null };
  const hasLine = view.lineages.some(({ vmid }) => vmid === known.vmid);
  const move = { ...known, from: known.node, to: guest.node };
  return { known: { ...known, node: guest.node }, problem: hasLine ? null : mayStillRun(view, move) };
}

function mayStillRun(view: ClusterView, move: Move): string | null {
  const { from, vmid } = move;
  const old = view.nodes.find(({ name }) => name === from);
  if (old?.apiAnswers !== true || old.netstat === null)
    return `${moveText(move)}, and may still run on ${from}, which does not respond; if ${from} is off for good, set node=${move.to} in the lineage line of its notes`;
  return old.netstat.includes(vmid)
    ? `${moveText(move)}, but ${from} still shows its network interface`
    : null;
}

/** `CT 101 was migrated from pve1 to pve3` */
export function moveText(move: Move): string {
  return `${ctOrVm(move)} was migrated from ${move.from} to ${move.to}`;
}
