/**
 * Counts capacity on nodes and storages that is reserved for copies, beyond the visible use: for this run's decisions,
 * for operations in progress, and for recently started copies that have not reached their normal use. Pure.
 */

import { detailOf } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, GuestView, Observation } from '../../model/cluster/observation.ts';
import { roleInView } from '../../model/copies/guest-role.ts';
import type { Reservations, PendingCopy } from '../../model/copies/pending-copy.ts';
import type { ResourceDemand } from '../../model/decision.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { HOUR_MS } from '../../util/units.ts';
import { claim } from '../space/claims.ts';

/** After this time a copy uses what it needs. Until then its whole limit is reserved. */
const SETTLED_MS = HOUR_MS;
/** A node starts its guests one after the other, each with its own delay. */
const BOOTING_S = 300;

/** The key of the memory that can't be freed. */
export function usedMemoryKey(target: Target): string {
  return `${nodeKey(target)} used`;
}

/** The key of the number of a node's devices in one mapping. */
export function deviceKey(target: Target, mappingPath: string): string {
  return `${nodeKey(target)} ${mappingPath}`;
}

/** Reserves the capacity that a copy will use on its target, so that later decisions account for it. */
export function reserve(
  reserved: Reservations,
  view: ClusterView | undefined,
  target: Target,
  takes: Pick<ResourceDemand, 'memory' | 'memoryUsed' | 'disks' | 'needs' | 'devices'>,
): void {
  add(reserved, nodeKey(target), takes.memory ?? 0);
  add(reserved, usedMemoryKey(target), takes.memoryUsed ?? 0);
  for (const path of takes.devices ?? []) add(reserved, deviceKey(target, path), 1);
  for (const [name, size] of Object.entries(takes.disks)) {
    const storage = view?.storages.find((s) => s.node === target.node && s.storage === name);
    if (storage !== undefined) claim(reserved, target.cluster, storage, { size, need: takes.needs?.[name] });
  }
}

/** The capacity that is reserved before this run decides anything. */
export function existingReservations(
  observation: Observation,
  pendingCopies: readonly PendingCopy[],
): Reservations {
  const reserved: Reservations = new Map();
  for (const { target, vmid, restoring, takes } of pendingCopies) {
    const view = observation.clusters[target.cluster];
    if (takes === null) continue;
    const copy = view?.guests.find((g) => g.vmid === vmid && g.node === target.node);
    reserve(reserved, view, target, {
      memory: Math.max((takes.memory ?? 0) - usedBy(copy), 0),
      memoryUsed: Math.max((takes.memoryUsed ?? 0) - usedBy(copy), 0),
      disks: restoring ? takes.disks : {},
      needs: takes.needs,
      // The devices of a running copy are observed as in use.
      devices: copy?.status === 'running' ? [] : takes.devices,
    });
  }
  const counted = new Set(
    pendingCopies.flatMap(({ takes, target, vmid }) =>
      takes === null ? [] : [`${nodeKey(target)}/${vmid}`],
    ),
  );
  for (const view of Object.values(observation.clusters))
    for (const guest of view.guests) {
      const target = { cluster: view.cluster, node: guest.node };
      const isCounted = counted.has(`${nodeKey(target)}/${guest.vmid}`);
      if (!isCounted && (isRecentCopy(view, guest) || mayBeStarting(view, guest)))
        add(reserved, nodeKey(target), Math.max((guest.memMax ?? 0) - usedBy(guest), 0));
    }
  return reserved;
}

function add(reserved: Reservations, key: string, bytes: number): void {
  if (bytes > 0) reserved.set(key, (reserved.get(key) ?? 0) + bytes);
}

function usedBy(guest: GuestView | undefined): number {
  return guest?.status === 'running' ? (guest.memUsed ?? 0) : 0;
}

/** Whether we created the copy within the last hour. (After a clock jump it may appear to be from the future.) */
function isRecentCopy(view: ClusterView, { node, vmid, status }: GuestView): boolean {
  const line = view.lineages.find((l) => l.node === node && l.vmid === vmid)?.line;
  return (
    line !== undefined && line.phase === 'live' && status !== 'stopped' && view.at - line.at < SETTLED_MS
  );
}

/** Whether a stopped guest on a node that has just booted may be about to start. Only its config could exclude that. */
function mayBeStarting(view: ClusterView, guest: GuestView): boolean {
  const { node, vmid, status, template } = guest;
  if (roleInView(view, guest) === 'standby') return false;
  const uptime = view.nodes.find((n) => n.name === node)?.uptimeSeconds ?? null;
  const detail = detailOf(view, { node, vmid });
  return (
    uptime !== null && uptime < BOOTING_S && status !== 'running' && !template && detail?.onboot !== false
  );
}
