/** Finds signs of life on a node that is believed dead: a container there whose service answers. Pure. */
import type { Container, Inventory } from '../../model/inventory.ts';
import { claimsOf } from '../copies/trusted-lines.ts';
import { leastEpochOf } from '../copies/next-copy.ts';
import type { ClusterView, Observation } from '../../model/observation.ts';
import { clustersOf } from '../copies/clusters-and-vmids.ts';
import { standbyVmids } from '../../model/standby.ts';
import { roleIn } from '../../model/role.ts';

/** A container on `node` that answers, with its probe; null: all of them are silent, or answer from elsewhere. */
export function guestThatAnswers(
  { inventory, observation }: { inventory: Pick<Inventory, 'containers'>; observation: Observation },
  view: ClusterView,
  node: string,
): { readonly container: string; readonly probe: string } | null {
  // A copy that was being restored when the node fell silent has never run, so its container answers from elsewhere.
  const guests = view.guests.filter((g) => g.node === node && g.lock !== 'create');
  for (const container of Object.values(inventory.containers)) {
    if (!clustersOf(container, undefined).includes(view.cluster)) continue;
    const epochs = guests
      .map((guest) => {
        const wasStandby =
          standbyVmids(container.vmid).includes(guest.vmid) && roleIn(view, guest) === 'copy';
        return leastEpochOf(container, view.cluster, guest.vmid) ?? (wasStandby ? 1 : null);
      })
      .filter((epoch) => epoch !== null);
    if (epochs.length === 0) continue;
    const answering = (observation.probes[container.name] ?? []).find((p) => p.answered);
    // If a later copy is on another node, that copy answers.
    const elsewhere = claimsOf(container, observation, undefined).believed.some(
      ({ cluster, node: at, line }) =>
        line.phase === 'live' &&
        (cluster !== view.cluster || at !== node) &&
        epochs.every((epoch) => epoch < line.epoch),
    );
    if (answering !== undefined && !elsewhere && !runsAtHome(container, observation, view))
      return { container: container.name, probe: answering.probe };
  }
  return null;
}

/**
 * Whether the original runs in its home cluster, so that it is the one that answers. A guest with its vmid in another
 * cluster need not be a copy at all.
 */
function runsAtHome(
  { cluster, vmid }: Pick<Container, 'cluster' | 'vmid'>,
  observation: Observation,
  seen: ClusterView,
): boolean {
  const home = observation.clusters[cluster];
  if (cluster === seen.cluster || home === undefined) return false;
  const alive = new Set(home.nodes.filter((n) => n.apiAnswers === true).map((n) => n.name));
  return home.guests.some((g) => g.vmid === vmid && g.status === 'running' && alive.has(g.node));
}
