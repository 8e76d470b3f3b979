/**
 * Deletes the temporary files of ProxWarden's own backups on the nodes' storages. They stay after a power cut, and
 * after a stop, since Proxmox VE kills a task that has not cleaned up within five seconds.
 */

import type { GuestContext } from '../../../act/operation/current-copy.ts';
import { deletePartialBackup } from '../../../act/operation/node-storage.ts';
import type { FinishedRun } from '../../../cli/run/housekeeping.ts';
import type { Session } from '../../../cli/session.ts';
import { nodeStoragesOf, type NodeStorage } from '../../../decide/backups/keepers.ts';
import { nodeOfHost } from '../../../model/cluster/node-key.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { Operation } from '../../../model/operation.ts';
import type { PartialBackup } from '../../../model/runtime.ts';
import { parseUpid } from '../../../pve/replies/upid.ts';
import { installedNodes } from '../../../state/installed-nodes.ts';
import { hostOf } from '../../../tell/notify/send-alerts.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../../util/errors.ts';
import { HOUR_MS } from '../../../util/units.ts';

export async function deletePartialBackups(session: Session, run: FinishedRun): Promise<void> {
  const { inventory, runtime } = session;
  for (const view of Object.values(run.observation.clusters)) {
    const places = new Map(
      Object.values(inventory.guests).flatMap((guest) =>
        nodeStoragesOf(guest, view).map((place) => [place.storage, { guest, place }] as const),
      ),
    );
    for (const { guest, place } of view.quorate ? places.values() : []) {
      const isOurs =
        place.node === nodeOfHost(hostOf(runtime)) || !installedNodes(run.state).includes(place.node);
      if (isOurs && apiResponds(view, place.node)) await sweep({ ...session, guest }, view, place);
    }
  }
}

async function sweep(context: GuestContext, view: ClusterView, place: NodeStorage): Promise<void> {
  const { state, operations, runtime, apis, reporter, signal } = context;
  const [key, now] = [`${view.cluster}/${place.storage}`, runtime.clock.now()];
  const { until = 0, failedAt = 0 } = state.read().swept?.[key] ?? {};
  if (Math.abs(now - failedAt) < HOUR_MS) return;
  // The node may have been off for longer than the recent journals reach.
  const hasBooted =
    (view.nodes.find(({ name }) => name === place.node)?.uptimeSeconds ?? Infinity) * 1000 < HOUR_MS;
  const backups = (hasBooted ? operations.list() : operations.recent()).operations.flatMap((op) =>
    (op.endedAt ?? 0) > until ? unfinishedBackups(op, place) : [],
  );
  if (backups.length === 0) return;
  const save = (record: { until: number; failedAt?: number }): Promise<unknown> =>
    state.update((s) => {
      s.swept = { ...s.swept, [key]: record };
    });
  try {
    // A task can outlast its operation.
    if ((await apis.get(view.cluster)?.runningTasks(place.node, 'vzdump', { signal }))?.length !== 0) return;
    for (const backup of backups) await deletePartialBackup(context, place, backup);
    await save({ until: now });
  } catch (error) {
    rethrowUnlessStepFailed(error, signal);
    const text = `cannot delete the files of an interrupted backup on ${place.storage}: ${messageOf(error)}`;
    reporter.report({ kind: 'note', level: 'warn', container: null, text });
    await save({ until, failedAt: now });
  }
}

/** A power cut can lose the log that names the files, so they are known by the time of their task, on its node's clock. */
function unfinishedBackups({ steps, endedAt }: Operation, { node, storage }: NodeStorage): PartialBackup[] {
  return steps.flatMap(({ task }) => {
    if (task?.type !== 'vzdump' || task.node !== node || task.storage !== storage || task.exitstatus !== null)
      return [];
    const startedAt = parseUpid(task.upid ?? '')?.startedAt ?? task.requestedAt;
    const lastedMs = (endedAt ?? task.requestedAt) - task.requestedAt;
    return {
      vmid: task.vmid,
      from: Math.floor(startedAt / 1000),
      to: Math.ceil((startedAt + lastedMs) / 1000),
    };
  });
}
