/**
 * Reads the configs of containers whose node is silent, and of which the state remembers nothing: no runner had looked before
 * the node died, or the state was lost. The API would ask that very node, but a root shell on any living one finds the configs
 * in the cluster's file system.
 */
import { configPath, type Guest, kindOnly } from '../model/guest-kind.ts';
import { knownMacs } from '../decide/backups/identity.ts';
import { incarnationsOf } from '../decide/copies/incarnations.ts';
import { clustersOf, onCopyVmids } from '../decide/copies/clusters-and-vmids.ts';
import { apiAnswers } from '../model/alive.ts';
import type { Container } from '../model/inventory.ts';
import { guestsAt, guestsLike } from '../model/lookup.ts';
import type { ClusterView, Observation } from '../model/observation.ts';
import { archivedFrom } from '../pve/guest.ts';
import type { ObserveInput } from './input.ts';
import type { ViewDeps } from './view.ts';

type Known = Pick<ObserveInput, 'inventory' | 'state'>;

/**
 * Adds the lineage lines of possible later copies, for containers without a copy in the state. Without these lines no such
 * container may be restored.
 */
export async function addSilentCopies(
  view: ClusterView,
  { inventory, state }: Known,
  deps: ViewDeps,
): Promise<void> {
  // Stops unless a copy could be on a silent node, since this searches for the copies of each container.
  if (deps.cluster.shell === null || view.nodes.every(({ name }) => apiAnswers(view, name))) return;
  for (const container of Object.values(inventory.containers)) {
    const known = state.containers[container.name]?.current?.epoch ?? 0;
    if (known > 0 || !clustersOf(container, undefined).includes(view.cluster)) continue;
    for (const { type, node, vmid } of onCopyVmids(container, view.cluster, view, {
      at: guestsAt,
      like: guestsLike,
    })) {
      const read = view.lineages.some((one) => one.node === node && one.vmid === vmid);
      if (read || apiAnswers(view, node)) continue;
      const line = (await readSilent(view, { node, vmid, type }, deps))?.lineage ?? null;
      if (line !== null) view.lineages.push({ node, vmid, ...kindOnly({ type }), line });
    }
  }
}

/** Adds the MAC addresses of these containers, which identify their backups, if nothing else does. */
export async function addSilentConfigs(
  { state }: Known,
  observation: Observation,
  due: readonly Container[],
  deps: ReadonlyMap<string, ViewDeps>,
): Promise<void> {
  for (const container of due) {
    const { current } = incarnationsOf(container, observation, state.containers[container.name]);
    const view = current === null ? undefined : observation.clusters[current.cluster];
    const d = current === null ? undefined : deps.get(current.cluster);
    if (current === null || view === undefined || d === undefined) continue;
    if (apiAnswers(view, current.node)) continue;
    if (knownMacs(container, current, observation, state.containers[container.name]).length > 0) continue;
    const config = await readSilent(view, current, d);
    if (config === null) continue;
    const { node, vmid } = current;
    view.silentConfigs = [...(view.silentConfigs ?? []), { node, vmid, macs: config.macs }];
  }
}

/** Reads through the first living node that gives a shell; null: the config can't be read. */
async function readSilent(
  view: ClusterView,
  { node, ...guest }: Guest & { readonly node: string },
  { cluster: { shell }, runtime, signal }: ViewDeps,
): Promise<ReturnType<typeof archivedFrom> | null> {
  if (shell === null) return null;
  const order = { kind: 'read-config', path: configPath(node, guest) } as const;
  for (const { name, ip } of view.nodes) {
    if (ip == null || !apiAnswers(view, name)) continue;
    const result = await runtime.shell({ shell, node: name, host: ip, order, signal });
    // The first line of the output is a checksum.
    if (result.kind === 'ended' && result.exitCode === 0)
      return archivedFrom(result.output.slice(result.output.indexOf('\n') + 1), guest.type ?? 'lxc');
  }
  return null;
}
