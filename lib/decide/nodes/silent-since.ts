/** Knows how long nodes have been silent, by the runs of this runner. Pure. */
import type { Inventory } from '../../model/inventory.ts';
import type { State } from '../../model/state.ts';
import type { ClusterView, NodeView } from '../../model/observation.ts';
import { SKEW_MS } from '../../model/clock-skew.ts';
import { isNodeAt } from '../../model/node.ts';
import { wentByHand } from './shutdown.ts';

/** If more than this many intervals lie between two looks, nobody has seen what happened in between. */
const GAP_INTERVALS = 3;
const LEAST_INTERVAL_MS = 5 * 60_000;

type Silence = State['silent'][string];
type Kept = Pick<State, 'silent' | 'lastSeenOnline' | 'clusters' | 'fenced' | 'nodeStops' | 'returned'>;

/** Whether there is any sign of life of the machine itself. */
export function isSeen(node: NodeView): boolean {
  return node.online || node.apiAnswers === true || node.pingAnswers === true;
}

/** Notes in the state which nodes of a view were seen, and which were silent, at `now`: the time that its observation bears. */
export function noteSights(
  kept: Kept,
  view: ClusterView,
  inventory: Pick<Inventory, 'containers'>,
  now: number,
): void {
  if (view.via === null) {
    for (const place of havingPower(kept, view)) delete kept.fenced[place]?.offAt;
    return;
  }
  for (const node of view.nodes) {
    const place = `${view.cluster}/${node.name}`;
    const before = kept.silent[place] ?? kept.clusters[view.cluster]?.silent;
    if (isSeen(node)) {
      if (before !== undefined) noteReturn(kept, place, before.since, now);
      kept.lastSeenOnline[place] = now;
      delete kept.silent[place];
    } else kept.silent[place] = goneOn(before, gapMs(inventory, view.cluster), now);
  }
}

function noteReturn(kept: Kept, place: string, silentSince: number, now: number): void {
  const outageAt = wentByHand(kept, place, silentSince) ? kept.returned?.[place]?.outageAt : now;
  kept.returned = {
    ...kept.returned,
    [place]: { at: now, ...(outageAt === undefined ? {} : { outageAt }) },
  };
}

/**
 * Nodes (`cluster/node`) of a cluster without quorum that have power again, whoever switched them off before. A node
 * that has booted alone refuses connections to its API (PROXMOX.md, “Quorum”).
 */
export function havingPower(
  { clusters }: Pick<State, 'clusters'>,
  { cluster, endpoints }: ClusterView,
): string[] {
  const up = endpoints.filter(({ ok, failure, silent }) => ok || (failure === 'network' && silent !== true));
  return (clusters[cluster]?.nodes ?? [])
    .filter((node) => up.some(({ endpoint }) => isNodeAt(node, endpoint) || node.endpoint === endpoint))
    .map(({ name }) => `${cluster}/${name}`);
}

/** Notes the silence of a stand-alone node. Only the runner sees that node, so its silence is that of its cluster. */
export function noteSilentNode(
  { clusters }: Pick<State, 'clusters'>,
  { cluster }: ClusterView,
  inventory: Pick<Inventory, 'containers'>,
  now: number,
): void {
  const known = clusters[cluster];
  if (known !== undefined) known.silent = goneOn(known.silent, gapMs(inventory, cluster), now);
}

function goneOn(before: Silence | undefined, gap: number, now: number): Silence {
  return before !== undefined && holds(before, gap, now)
    ? { since: before.since, at: Math.max(before.at, now) }
    : { since: now, at: now };
}

/**
 * Until when (epoch ms) a container on that node may have written: up to the first run that found the node silent, if
 * all runs since have. It is now if the node lives, or if nobody has watched it (no runs, a lost state).
 */
export function mayHaveWrittenUntil(
  { silent, clusters }: Pick<State, 'silent' | 'clusters'>,
  inventory: Pick<Inventory, 'containers'>,
  { cluster, node }: { readonly cluster: string; readonly node: string },
  now: number,
): number {
  const record = silent[`${cluster}/${node}`] ?? clusters[cluster]?.silent;
  return record !== undefined && holds(record, gapMs(inventory, cluster), now)
    ? Math.min(record.since, now)
    : now;
}

/** How long (ms) the node has been silent without a sign of life in between; null: nobody has watched that. */
export function silentFor(
  { silent }: Pick<State, 'silent'>,
  inventory: Pick<Inventory, 'containers'>,
  { cluster, node }: { readonly cluster: string; readonly node: string },
  now: number,
): number | null {
  const record = silent[`${cluster}/${node}`];
  return record === undefined || !holds(record, gapMs(inventory, cluster), now) ? null : now - record.since;
}

/**
 * Whether a remembered silence still counts. A look in the future was made before the clock was set back; one too
 * long ago, before the clock jumped or the runs stopped.
 */
function holds({ since, at }: Silence, gap: number, now: number): boolean {
  return since <= at && at <= now + SKEW_MS && now - at <= gap;
}

/** If two looks are further apart than this (ms), anything may have happened in between. */
export function gapMs({ containers }: Pick<Inventory, 'containers'>, cluster: string): number {
  const intervals = Object.values(containers)
    .filter((c) => c.cluster === cluster)
    .map((c) => c.intervalMs);
  return GAP_INTERVALS * Math.max(LEAST_INTERVAL_MS, ...intervals);
}
