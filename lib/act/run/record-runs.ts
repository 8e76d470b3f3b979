/**
 * Records in a copy's notes that it has run, if its node's task log does not show that, as after `lxc-start`. Any
 * ProxWarden host could otherwise take it for a copy that never ran, return to the original's older data, and delete it.
 */

import { allCopies } from '../../decide/copies/find-copies.ts';
import { copyName } from '../../decide/copies/names.ts';
import { sightingOf } from '../../decide/copies/never-ran.ts';
import type { Assessment } from '../../decide/decision-input.ts';
import { isTask } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { parseLineage, withLineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { isSuccessStatus } from '../../pve/replies/guest.ts';
import { neverRanFrom } from '../../pve/replies/never-ran.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { setConfig } from '../operation/read-back.ts';

/** The cluster's list lags by ten seconds, and the clocks differ a little. */
const SLACK_MS = 15_000;
const READ_TIMEOUT_MS = 4_000;

/** `settled`: every host can see that the copy has run. `mistaken`: it only appeared to run during a start that failed. */
type Result = 'settled' | 'mistaken' | 'open';

/** Reads the task log once for each copy. It also applies during a pause, when an operator is most likely to do that. */
export async function recordRuns(
  context: ActContext,
  observation: Observation,
  assessments: readonly Assessment[],
): Promise<void> {
  const { state, reporter, signal } = context;
  const { containers } = state.read();
  const due = assessments.flatMap(({ guest: { name, mode }, copies }) =>
    allCopies(copies).flatMap((copy) => {
      const seen = sightingOf(containers[name], copy);
      const isReadable = apiResponds(observation.clusters[copy.cluster], copy.node);
      return mode === 'protect' && seen?.isSettled === false && isReadable ? [{ name, copy, seen }] : [];
    }),
  );
  for (const { name, copy, seen } of due)
    try {
      const result = await recordRun(context, copy, seen.at);
      if (result === 'open') continue;
      await state.update(({ containers: { [name]: record } }) => {
        if (record?.seenRunning === undefined) return;
        const others = record.seenRunning.filter((each) => each.copy !== seen.copy);
        record.seenRunning = result === 'settled' ? [...others, { ...seen, isSettled: true }] : others;
      });
    } catch (error) {
      rethrowUnlessStepFailed(error, signal);
      const text = `cannot record that ${copyName(copy)} has run (${messageOf(error)}); the next run retries`;
      reporter.report({ kind: 'note', level: 'info', container: name, text });
    }
}

async function recordRun(context: ActContext, copy: Copy, seenAt: number): Promise<Result> {
  const { cluster, node, vmid } = copy;
  const [api, options] = [context.apis.get(cluster), { signal: context.signal, timeoutMs: READ_TIMEOUT_MS }];
  if (api === undefined) return 'open';
  const tasks = await api.tasks(node, { vmid, since: 0 }, options);
  const starts = tasks.filter((task) => isTask(task, 'start'));
  if (starts.some(({ endedAt }) => endedAt === null)) return 'open';
  const [newest] = starts.toSorted((a, b) => b.startedAt - a.startedAt);
  // The usual case, which needs no second read. An earlier copy on this vmid may have had a start too.
  if (newest !== undefined && isSuccessStatus(newest.exitstatus) && newest.startedAt > copy.since - SLACK_MS)
    return 'settled';
  const { description, digest, lock } = await api.guestDetail(node, vmid, { ...options, statusMs: 0 });
  const line = parseLineage(description);
  if (line?.operation !== copy.operation || neverRanFrom(line, tasks) === undefined) return 'settled';
  if (
    starts.some(
      ({ startedAt, endedAt }) => seenAt > startedAt - SLACK_MS && seenAt < (endedAt ?? 0) + SLACK_MS,
    )
  )
    return 'mistaken';
  if (lock !== null) return 'open';
  await setConfig(context, api, copy, {
    description: withLineage(description, { ...line, ran: 'yes' }),
    ...(digest === undefined ? {} : { digest }),
  });
  return 'settled';
}
