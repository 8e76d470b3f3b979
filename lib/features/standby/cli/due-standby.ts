/** Starts the standby refreshes of check-and-failover, in a separate process so that no check is delayed. */
import type { RunResult } from '../../../act/check-and-failover.ts';
import { allRunningOperations } from '../../../act/operation/journals.ts';
import {
  isHealthyAndIdle,
  whyBackgroundWorkWaits,
  whyNodeCannotRestore,
} from '../../drill/decide/background-work.ts';
import { dueForRefresh, hasUnwantedStandbys, withoutModifiedStandbys } from '../decide/due.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import { roleInView } from '../../../model/copies/guest-role.ts';
import { listBackupsViaNodes, nodesWithStorage } from '../../../observe/backups/backups.ts';
import { updateStandbys, readStandbys } from '../../../state/standbys.ts';
import { directoryFlags } from '../../../cli/directories.ts';
import type { Session } from '../../../cli/session.ts';
import { backupStoragesIn } from '../../../model/inventory/backup-storages.ts';

/** How often to poll for new backups. */
const POLL_INTERVAL_MS = 10 * 60_000;

/** Starts the due refresh, unless other work takes priority. Returns any errors, or null if none is due. */
export async function startDueStandbyRefresh(session: Session, result: RunResult): Promise<string[] | null> {
  const { inventory, state, runtime, args, invocation } = session;
  const wanted = Object.values(inventory.guests).filter(({ standby }) => standby !== undefined);
  const tagged = Object.values(result.observation.clusters).flatMap((view) =>
    view.guests.flatMap((guest) => (roleInView(view, guest) === 'standby' ? [guest.vmid] : [])),
  );
  // Not with a fallback inventory, because a refresh deletes the old standby.
  if (inventory.standIn !== undefined) return null;
  // Without any standby, nothing is read.
  if (wanted.length === 0 && tagged.length === 0) return null;
  const standbyRecord = readStandbys(state.dir);
  const now = runtime.clock.now();
  if (standbyRecord.lookedAt !== null && Math.abs(now - standbyRecord.lookedAt) < POLL_INTERVAL_MS)
    return null;
  const snapshot = { ...result, running: allRunningOperations(session) };
  if (whyBackgroundWorkWaits(snapshot) !== null) return null;
  const ready = wanted.filter(
    ({ name, standby }) =>
      isHealthyAndIdle(snapshot, name) &&
      standby !== undefined &&
      whyNodeCannotRestore(snapshot, standby.target) === null,
  );
  const newest = await newestBackups(session, result, ready);
  const refreshed = withoutModifiedStandbys(standbyRecord, result.observation, result.state.containers);
  const due = dueForRefresh(ready, { containers: refreshed }, newest, now);
  const needsCleanup = hasUnwantedStandbys(inventory.guests, standbyRecord, tagged);
  const shouldStart = (due.length > 0 || needsCleanup) && !(await isBackingUp(session, result));
  updateStandbys(state.dir, runtime.clock, ({ containers }) => ({
    lookedAt: now,
    ...(shouldStart ? { containers: { ...containers, ...Object.fromEntries(due.map(startedEntry)) } } : {}),
  }));
  if (!shouldStart) return null;
  function startedEntry(name: string) {
    const problem = 'its refresh has started but not finished';
    return [name, { at: now, newest: newest.get(name) ?? null, problem }] as const;
  }
  try {
    await runtime.detach(
      ['standby', 'refresh', ...(needsCleanup ? [] : due), ...directoryFlags(args, invocation)],
      {},
    );
    return [];
  } catch (error) {
    return [`cannot start the scheduled standby refresh: ${messageOf(error)}`];
  }
}

/** By guest, the volid of its current copy's newest backup. Each storage is listed once. */
async function newestBackups(
  { apis, signal }: Session,
  { observation, state }: RunResult,
  wanted: readonly ProtectedGuest[],
): Promise<Map<string, string>> {
  const lists = new Map<string, Promise<readonly BackupView[]>>();
  const newest = new Map<string, string>();
  for (const guest of wanted) {
    const current = state.containers[guest.name]?.current ?? null;
    const view = observation.clusters[current?.cluster ?? ''];
    const api = apis.get(current?.cluster ?? '');
    if (current === null || view === undefined || api === undefined) continue;
    const listStorage = (storage: string): Promise<readonly BackupView[]> => {
      const { nodes } = nodesWithStorage(view, storage);
      const key = `${current.cluster}/${storage}`;
      if (nodes.length === 0) return Promise.resolve([]);
      const list =
        lists.get(key) ??
        listBackupsViaNodes(api, nodes, storage, signal).then(
          ({ listed }) => listed,
          (error: unknown) => {
            // `doctor` and the next failover report a storage that cannot be read.
            rethrowUnlessRequestFailed(error, signal);
            return [];
          },
        );
      lists.set(key, list);
      return list;
    };
    const guestBackups = (await Promise.all(backupStoragesIn(guest, current.cluster).map(listStorage)))
      .flat()
      .filter(({ vmid, unfinished }) => vmid === current.vmid && unfinished === null);
    const [first] = guestBackups.toSorted((a, b) => b.at - a.at);
    if (first !== undefined) newest.set(guest.name, first.volid);
  }
  return newest;
}

/**
 * Whether a backup job is running. A job for all guests fails if a guest is deleted before its turn, so the job takes
 * priority.
 */
async function isBackingUp({ apis, signal }: Session, { observation }: RunResult): Promise<boolean> {
  const running = await Promise.all(
    Object.values(observation.clusters).flatMap(({ cluster, nodes }) =>
      nodes.map(async ({ name }) => {
        try {
          return (await apis.get(cluster)?.runningTasks(name, 'vzdump', { signal })) ?? [];
        } catch (error) {
          rethrowUnlessRequestFailed(error, signal);
          return [];
        }
      }),
    ),
  );
  return running.some((tasks) => tasks.length > 0);
}
