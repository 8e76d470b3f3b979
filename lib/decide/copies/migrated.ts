/**
 * Finds copies that were migrated with Proxmox VE's own tools: same cluster and vmid, but a different node than in
 * their lineage line. Pure.
 *
 * A vmid's config is unique in a cluster, so this is the same copy. But it may still run on its old node: a config can
 * be moved away from a node that is merely partitioned (docs/dev/proxmox.md). So nothing is started until the old node
 * itself responds and its netstat does not show the vmid, or it is fenced or confirmed off.
 */

import { guestLabel, isSameKind, storedKind, type GuestKind } from '../../model/cluster/guest-kind.ts';
import { guestsAt, lineagesNaming } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { lineageMatchesGuest, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { findOffReading } from '../../model/inventory/fence.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';

interface Migration {
  readonly from: string;
  readonly to: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
}

export interface MigratedCopy extends Migration {
  readonly cluster: string;
  readonly line: Lineage;
  /** Why the new node may not be recorded in the copy's line, as a sentence; null: it may. */
  readonly problem: string | null;
}

/** All migrated copies of a guest. */
export function migratedCopies(guest: ProtectedGuest, observation: Observation): MigratedCopy[] {
  return Object.values(observation.clusters).flatMap((view) =>
    lineagesNaming(view, guest.name).flatMap(({ node, vmid, line, type }): MigratedCopy[] => {
      const { cluster } = view;
      if (line.cluster !== cluster || line.vmid !== vmid || line.node === node) return [];
      const move = { from: line.node, to: node, vmid, ...storedKind({ type }) };
      const problem = lineageMatchesGuest(line, { cluster, node, vmid })
        ? whyMayRunOnOldNode(view, move)
        : `${migrationText(move)} before its first start; migrate it back, or delete it`;
      return [{ ...move, cluster, line, problem }];
    }),
  );
}

/**
 * The copy that the state knows, on the node that lists its vmid now. That matters when the notes can't be read there.
 * With `same-vmid`, the guest on another node may be another copy.
 */
export function locateKnownCopy(
  guest: ProtectedGuest,
  observation: Observation,
  known: Copy | null,
): { readonly known: Copy | null; readonly problem: string | null } {
  const view = known === null ? undefined : observation.clusters[known.cluster];
  if (known === null || known.epoch === 0 || view === undefined || guest.failover.identity === 'same-vmid')
    return { known, problem: null };
  const ref = guestsAt(view, known.vmid).find((candidate) => isSameKind(candidate, known));
  if (ref === undefined || ref.node === known.node) return { known, problem: null };
  const hasLine = view.lineages.some(({ vmid }) => vmid === known.vmid);
  const move = { ...known, from: known.node, to: ref.node };
  return { known: { ...known, node: ref.node }, problem: hasLine ? null : whyMayRunOnOldNode(view, move) };
}

/** The old nodes of the guest's migrated copies that cannot show whether the copy has left them. */
export function silentOldNodes(guest: ProtectedGuest, observation: Observation): Target[] {
  return migratedCopies(guest, observation).flatMap(({ cluster, from: node }) =>
    apiResponds(observation.clusters[cluster], node) ? [] : { cluster, node },
  );
}

/** Any sign of life overrides a fence and a confirmation. */
function isOff(view: ClusterView, node: string): boolean {
  const { online, pingAnswers } = view.nodes.find(({ name }) => name === node) ?? {};
  if (online === true || pingAnswers === true || apiResponds(view, node)) return false;
  if (view.endpoints.some((endpoint) => endpoint.ok && endpoint.node === node)) return false;
  const reads = view.fences.filter((read) => read.node === node);
  return (
    reads.some(({ driver, power }) => driver === 'manual' && power === 'off') ||
    findOffReading(reads) !== null
  );
}

function whyMayRunOnOldNode(view: ClusterView, move: Migration): string | null {
  const { from, vmid } = move;
  if (isOff(view, from)) return null;
  const old = view.nodes.find(({ name }) => name === from);
  if (old?.apiAnswers !== true || old.netstat === null)
    return `${migrationText(move)}, and may still run on ${from}, which does not respond`;
  return old.netstat.includes(vmid)
    ? `${migrationText(move)}, but ${from} still shows its network interface`
    : null;
}

/** `CT 101 was migrated from pve1 to pve3` */
export function migrationText(move: Migration): string {
  return `${guestLabel(move)} was migrated from ${move.from} to ${move.to}`;
}
