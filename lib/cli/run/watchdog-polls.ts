/**
 * Polls the watchdog of a failed node beside a series of runs. Its proof tolerates no gap, but a run may be slow, or wait
 * for a lock that the failed node holds.
 */

import { isFrequent, needsPoll, WATCHDOG_EVERY_MS } from '../../decide/nodes/watchdog-record.ts';
import { watchdogNodes, withPolls } from '../../decide/nodes/watchdog.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Cluster } from '../../model/inventory/inventory.ts';
import type { WatchdogRecord } from '../../model/state/watchdog.ts';
import { readWatchdogPoll } from '../../observe/cluster/ha-view.ts';
import { lastPollAt } from '../../state/last-poll.ts';
import { addWatchdogPoll, readWatchdogPolls } from '../../state/watchdog-polls.ts';
import { rethrowUnlessExpected } from '../../util/errors.ts';
import type { Invocation } from '../command.ts';
import { connectCluster } from '../connect.ts';
import type { Session } from '../session.ts';
import type { RepeatSchedule } from './repeat.ts';

export type WatchdogContext = Pick<Session, 'inventory' | 'state' | 'runtime'>;

/** Returns the result of `series`. `latest`: the context of its latest run; undefined: there is nothing to poll. */
export async function whilePollingWatchdogs<T>(
  series: Promise<T>,
  { forMs, everyMs }: RepeatSchedule,
  { runtime: { clock }, signal }: Invocation,
  latest: () => WatchdogContext | undefined,
): Promise<T> {
  if (!isFrequent(everyMs)) return series;
  const startedAt = clock.now();
  const ended = new AbortController();
  const poll = async (): Promise<void> => {
    let isNeeded = false;
    for (;;) {
      const passedMs = Math.abs(clock.now() - startedAt);
      // Halfway between the runs.
      const waitMs = WATCHDOG_EVERY_MS - ((passedMs + WATCHDOG_EVERY_MS / 2) % WATCHDOG_EVERY_MS);
      // A series of slow runs ends early, and the next one starts only with the next minute.
      const stop: AbortSignal = isNeeded && passedMs + waitMs < forMs ? signal : ended.signal;
      try {
        await clock.sleep(waitMs, stop);
        isNeeded = await pollClusters(latest(), stop);
      } catch (error) {
        if (stop.aborted) return;
        // The runs report an unreadable state or cluster. A missed poll can only withdraw a proof.
        rethrowUnlessExpected(error, stop);
      }
    }
  };
  const [result] = await Promise.all([series.finally(() => ended.abort()), poll()]);
  return result;
}

async function pollClusters(context: WatchdogContext | undefined, signal: AbortSignal): Promise<boolean> {
  if (context === undefined) return false;
  const polls = Object.values(context.inventory.clusters).map((cluster) =>
    pollCluster(context, cluster, signal),
  );
  return (await Promise.all(polls)).includes(true);
}

/** Returns whether a proof needed this poll. */
async function pollCluster(
  { state, runtime }: WatchdogContext,
  cluster: Cluster,
  signal: AbortSignal,
): Promise<boolean> {
  if (watchdogNodes(cluster).length === 0) return false;
  const at = runtime.clock.now();
  const { watchdogs, lastRunAt } = state.read();
  const records = withPolls(watchdogs, readWatchdogPolls(state.local, at), at);
  const recordOf = (node: string): WatchdogRecord | undefined =>
    records[nodeKey({ cluster: cluster.name, node })];
  const isWaiting = watchdogNodes(cluster)
    .map(recordOf)
    .some((record) => record?.offline != null && needsPoll(record, false, at));
  if (!isWaiting && at - lastPollAt(state.local, lastRunAt ?? 0) < WATCHDOG_EVERY_MS) return false;
  const { api } = await connectCluster(cluster, { runtime });
  try {
    const poll = await readWatchdogPoll(api, { cluster: cluster.name, at }, signal);
    if (poll?.nodes.some(({ name, online }) => needsPoll(recordOf(name), online, at)) !== true)
      return isWaiting;
    addWatchdogPoll(state.local, poll);
    return true;
  } finally {
    await api.close();
  }
}
