/** Assembles an observation from the results of its reads. Pure: every step returns a new value. */

import { groupBy } from '../../util/lists.ts';
import type { ClusterView, GuestDetail, NodeView, Observation } from './observation.ts';
import type { StorageView } from './storage.ts';

export type NodeReading = Pick<NodeView, 'name'> & Partial<NodeView>;
export type StorageReading = Pick<StorageView, 'node' | 'storage'> & Partial<StorageView>;

/** What a read has found out about a cluster. Each field replaces that of the view, except for these four. */
export interface Reading extends Partial<Omit<ClusterView, 'nodes' | 'storages'>> {
  /** Fields of nodes and storages that the view lists. */
  readonly nodes?: readonly NodeReading[];
  readonly storages?: readonly StorageReading[];
  /** These replace only the details of the same guests. */
  readonly details?: readonly GuestDetail[];
  /** Further problems. */
  readonly problems?: readonly string[];
}

/** Lists that no reading changes stay the same objects, and so keep their index (guest-lookup.ts). */
export function withReadings(view: ClusterView, ...readings: readonly Reading[]): ClusterView {
  return readings.reduce(withReading, view);
}

/** The observation with these views in place of those of the same clusters. */
export function withViews(observation: Observation, ...views: readonly ClusterView[]): Observation {
  const replaced = Object.fromEntries(views.map((view) => [view.cluster, view]));
  return { ...observation, clusters: { ...observation.clusters, ...replaced } };
}

function withReading(
  view: ClusterView,
  { nodes = [], storages = [], details = [], problems = [], ...fields }: Reading,
): ClusterView {
  return {
    ...view,
    ...fields,
    nodes: withFields(view.nodes, nodes, ({ name }) => name),
    storages: withFields(view.storages, storages, ({ node, storage }) => `${node}/${storage}`),
    details: details.length === 0 ? view.details : lastOfEachGuest([...view.details, ...details]),
    problems: [...view.problems, ...problems],
  };
}

function withFields<Part extends object, Whole extends Part>(
  list: readonly Whole[],
  parts: readonly Part[],
  keyOf: (part: Part) => string,
): readonly Whole[] {
  if (parts.length === 0) return list;
  const byKey = groupBy(parts, keyOf);
  return list.map((entry) =>
    (byKey.get(keyOf(entry)) ?? []).reduce<Whole>((whole, part) => Object.assign(whole, part), { ...entry }),
  );
}

function lastOfEachGuest(details: readonly GuestDetail[]): GuestDetail[] {
  const byPlace = new Map(details.map((detail) => [`${detail.node}/${detail.vmid}`, detail]));
  return [...byPlace.values()].toSorted((a, b) => a.vmid - b.vmid || (a.node < b.node ? -1 : 1));
}
