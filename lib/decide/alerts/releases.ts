/** Finds the other releases that poll the same state, as they do during every upgrade of a cluster. Pure. */

import type { Observation } from '../../model/cluster/observation.ts';
import type { Release } from '../../model/state/release.ts';
import type { State } from '../../model/state/state.ts';
import { VERSION } from '../../util/version.ts';

/** Two runs of a service, and the time for the second one. */
const POLLING_MS = 150_000;

/** The versions that still poll on online nodes, apart from this one. */
export function otherReleases(
  { releases = {} }: Pick<State, 'releases'>,
  { clusters }: Pick<Observation, 'clusters'>,
  now: number,
): string[] {
  const nodes = Object.values(clusters).flatMap((view) => view.nodes);
  return Object.entries(releases).flatMap(([node, release]) =>
    release.version !== VERSION &&
    isPolling(release, now) &&
    !nodes.some(({ name, online }) => name === node && !online)
      ? release.version
      : [],
  );
}

export function isPolling({ polledAt }: Release, now: number): boolean {
  return Math.abs(now - polledAt) < POLLING_MS;
}

export function isEarlierRelease(version: string): boolean {
  return version.localeCompare(VERSION, 'en', { numeric: true }) < 0;
}
