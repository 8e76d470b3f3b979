/** Shortens the repeated reads of a slow observation, so that a busy API can deliver a proof in time. */

import pLimit from 'p-limit';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { parseLineage } from '../../model/copies/lineage.ts';
import { orUnknown } from '../../util/errors.ts';
import type { LineageReader } from './lineage-cache.ts';
import { STATUS_TIMEOUT_MS } from './view-details.ts';
import { CONCURRENCY, type ViewDeps } from './view.ts';

interface Place {
  readonly node: string;
  readonly vmid: number;
}

/** Starts to read these guests. The returned API serves their details from those reads. */
export function prefetchDetails(deps: ViewDeps, guests: readonly Place[]): ViewDeps {
  const { api, signal } = deps;
  const limit = pLimit(CONCURRENCY);
  const reads = new Map(
    guests.map(({ node, vmid }) => [
      `${node}/${vmid}`,
      limit(() => api.guestDetail(node, vmid, { signal, statusMs: STATUS_TIMEOUT_MS })),
    ]),
  );
  // Whoever needs a guest gets its error.
  for (const read of reads.values()) read.catch(() => undefined);
  const guestDetail: typeof api.guestDetail = (node, vmid, options) =>
    reads.get(`${node}/${vmid}`) ?? api.guestDetail(node, vmid, options);
  return { ...deps, api: { ...api, guestDetail } };
}

/**
 * Answers from `before` what a proof does not depend on: the version, and which other guests the tagged ones are copies
 * of. With `isPlain` that includes the HA manager's rules and state, which matter only for a node that does not respond.
 */
export function withReusedReads(
  deps: ViewDeps,
  before: ClusterView,
  { names, isPlain }: { readonly names: ReadonlySet<string>; readonly isPlain: boolean },
): ViewDeps {
  const { version, haProblem, lrms } = before;
  if (version === null) return deps;
  const lineageOf: LineageReader = async (guest, _lists, read) => {
    const isHere = ({ node, vmid }: Place): boolean => node === guest.node && vmid === guest.vmid;
    const line = before.lineages.find(isHere)?.line;
    // A restore over that guest would lock it.
    const isOfOther = line !== undefined && !names.has(line.container) && guest.lock === null;
    return isOfOther && !before.details.some(isHere) ? line : parseLineage((await read()).description);
  };
  const ha: Partial<ViewDeps['api']> = {
    haGroups: () => Promise.resolve([...before.haGroups]),
    haRules: () => Promise.resolve([...before.haRules]),
    haIgnoresEntries: () => Promise.resolve(before.haIgnoresEntries === true),
    haMaintenance: () =>
      Promise.resolve(before.nodes.flatMap(({ name, maintenance }) => (maintenance === true ? [name] : []))),
    ...(lrms === null ? {} : { haLrms: () => Promise.resolve(lrms) }),
  };
  const known = {
    version: () => Promise.resolve(version),
    ...(isPlain && haProblem === undefined ? ha : {}),
  };
  return { ...deps, lineageOf, api: { ...deps.api, ...known } };
}

/**
 * Makes as many reads as a start will add once the running copy is stopped: its tasks, and the details and tasks of its
 * successor. Only their duration matters.
 */
export async function rehearseStartReads(
  { api, signal }: ViewDeps,
  details: ClusterView['details'],
): Promise<void> {
  const running = details.find(({ status }) => status === 'running');
  if (running === undefined) return;
  const { node, vmid } = running;
  const readTasks = () => api.tasks(node, { vmid, since: 0 }, { signal });
  const ofSuccessor = api.guestDetail(node, vmid, { signal, statusMs: STATUS_TIMEOUT_MS }).then(readTasks);
  await Promise.all([orUnknown(readTasks(), signal), orUnknown(ofSuccessor, signal)]);
}
