/** Finds an endpoint that may be written to: one whose view is quorate. */

import { staleQuorumNode, unknownQuorumAt } from '../model/cluster/node-online.ts';
import { onDeadline, type Clock } from '../util/clock.ts';
import { pollUntil } from '../util/poll.ts';
import type { PveApi } from './api.ts';

type Endpoint = Awaited<ReturnType<PveApi['endpointView']>>;

/**
 * The first quorate view that arrives, without waiting for unresponsive endpoints; undefined: all have arrived, and
 * none is quorate. Rejects if a view rejects first.
 */
export async function firstQuorate(views: readonly Promise<Endpoint>[]): Promise<Endpoint | undefined> {
  return new Promise((resolve, reject) => {
    const all = views.map(async (coming) => {
      const view = await coming;
      if (view.ok && view.quorate) resolve(view);
    });
    Promise.all(all).then(() => resolve(undefined), reject);
  });
}

/** An interrupted read fails like any other, and would be reported as a lost quorum. */
function readViews(
  api: Pick<PveApi, 'endpoints' | 'endpointView'>,
  signal: AbortSignal | undefined,
): Promise<Endpoint>[] {
  return api.endpoints.map(async (endpoint) => {
    const view = await api.endpointView(endpoint, { signal });
    signal?.throwIfAborted();
    return view;
  });
}

/** `firstQuorate` of all endpoints. */
export function readQuorateView(
  api: Pick<PveApi, 'endpoints' | 'endpointView'>,
  signal: AbortSignal | undefined,
): Promise<Endpoint | undefined> {
  return firstQuorate(readViews(api, signal));
}

/** How long a write waits for a second node to confirm the quorum, in case the API of an online node hangs. */
const CONFIRMATION_MS = 500;

/** Whether the other nodes contradict a view in which all of them are online. Only then can they be expected to respond. */
async function isStale(view: Endpoint, all: readonly Promise<Endpoint>[], clock: Clock): Promise<boolean> {
  if (view.standalone || view.nodes.some(({ online }) => !online)) return false;
  const endpoints = [view];
  let cancel: (() => void) | undefined;
  await new Promise((resolve, reject) => {
    cancel = onDeadline(clock, CONFIRMATION_MS, undefined, resolve);
    const arrivals = all.map(async (coming) => {
      const other = await coming;
      endpoints.push(other);
      if (other.node !== view.node && other.online.includes(view.node ?? '')) resolve(null);
    });
    Promise.all(arrivals).then(resolve, reject);
  }).finally(cancel);
  return staleQuorumNode({ endpoints }) === view.node;
}

/** A step waits this long for an unknown quorum. A failover is then postponed, and keeps its place. */
const UNKNOWN_QUORUM_MS = 60_000;

/** The first quorate view alone, or else the views of all endpoints. It repeats the reads while the quorum is unknown. */
export function readQuorum(
  api: Pick<PveApi, 'endpoints' | 'endpointView'>,
  clock: Clock,
  signal: AbortSignal | undefined,
): Promise<Endpoint[]> {
  const read = async (): Promise<Endpoint[]> => {
    const views = readViews(api, signal);
    const quorate = await firstQuorate(views);
    if (quorate === undefined) return Promise.all(views);
    if (!(await isStale(quorate, views, clock))) return [quorate];
    return (await Promise.all(views)).map((view) =>
      view.node === quorate.node ? { ...view, quorate: false } : view,
    );
  };
  return pollUntil(clock, signal, {
    what: 'a node to report whether it has quorum',
    everyMs: 1_000,
    limitMs: UNKNOWN_QUORUM_MS,
    read,
    isDone: (views) => unknownQuorumAt(views) === undefined,
  });
}
