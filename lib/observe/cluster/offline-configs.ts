/**
 * Reads the configs of guests that are on an unresponsive node and unknown to the state: no poll ran before the node
 * failed, or the state was lost. The API would forward the request to that node, but a root shell on any online node
 * can read the configs from the cluster file system.
 */

import { knownMacs } from '../../decide/backups/identity.ts';
import { isClusterOf, entriesOnCopyVmids } from '../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import { configPath, type GuestRef, storedKind } from '../../model/cluster/guest-kind.ts';
import { guestsAt, guestsInVmidFamily } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import { parseArchivedConfig } from '../../pve/replies/guest.ts';
import type { ViewDeps } from './view.ts';

/**
 * Reads the lineage lines of possible later copies, for guests without a copy in the state. Such a guest must not be
 * restored without these lines.
 */
export async function readOfflineLineages(
  view: ClusterView,
  { inventory, state }: Pick<Situation, 'inventory' | 'state'>,
  deps: ViewDeps,
): Promise<Reading> {
  // Return early unless a copy could be on an unresponsive node, since the loop searches for the copies of every guest.
  if (deps.cluster.shell === null || view.nodes.every(({ name }) => apiResponds(view, name))) return {};
  const lineages = [...view.lineages];
  for (const guest of Object.values(inventory.guests)) {
    const known = state.containers[guest.name]?.current?.epoch ?? 0;
    if (known > 0 || !isClusterOf(guest, view.cluster)) continue;
    for (const { type, node, vmid } of entriesOnCopyVmids(guest, view.cluster, view, {
      at: guestsAt,
      like: guestsInVmidFamily,
    })) {
      const read = lineages.some((lineage) => lineage.node === node && lineage.vmid === vmid);
      if (read || apiResponds(view, node)) continue;
      const line = (await readOfflineConfig(view, { node, vmid, type }, deps))?.lineage ?? null;
      if (line !== null) lineages.push({ node, vmid, ...storedKind({ type }), line });
    }
  }
  return { lineages };
}

/** Reads the MAC addresses of these guests, which identify their backups, unless they are already known. */
export async function readOfflineMacs(
  view: ClusterView,
  due: readonly ProtectedGuest[],
  { observation, state }: Pick<Situation, 'observation' | 'state'>,
  deps: ViewDeps,
): Promise<Reading> {
  if (deps.cluster.shell === null) return {};
  const silentConfigs: NonNullable<ClusterView['silentConfigs']>[number][] = [];
  for (const guest of due) {
    const { current } = copiesOf(guest, observation, state.containers[guest.name]);
    if (current?.cluster !== view.cluster || apiResponds(view, current.node)) continue;
    if (knownMacs(guest, current, observation, state.containers[guest.name]).length > 0) continue;
    const config = await readOfflineConfig(view, current, deps);
    if (config !== null) silentConfigs.push({ node: current.node, vmid: current.vmid, macs: config.macs });
  }
  return silentConfigs.length === 0 ? {} : { silentConfigs };
}

/** Reads through the first online node that provides a shell; null: the config can't be read. */
export async function readOfflineConfig(
  view: ClusterView,
  { node, ...guest }: GuestRef & { readonly node: string },
  { cluster: { shell }, runtime, signal }: ViewDeps,
): Promise<ReturnType<typeof parseArchivedConfig> | null> {
  if (shell === null) return null;
  const order = { kind: 'read-config', path: configPath(node, guest) } as const;
  for (const { name, ip } of view.nodes) {
    if (ip == null || !apiResponds(view, name)) continue;
    const result = await runtime.shell({ shell, node: name, host: ip, order, signal });
    // The first line of the output is a checksum.
    if (result.kind === 'ended' && result.exitCode === 0)
      return parseArchivedConfig(result.output.slice(result.output.indexOf('\n') + 1), guest.type ?? 'lxc');
  }
  return null;
}
