/** Refreshes the standbys that check-and-failover keeps fresh, in a process of their own, so no check waits for it. */
import type { RunResult } from '../act/check-and-failover.ts';
import { allRunning } from '../act/operation/journals.ts';
import { isWell, whyNotNow, whyNotThere } from '../decide/calm.ts';
import { containerIn } from '../decide/copies/clusters-and-vmids.ts';
import { dueForRefresh, needsClearing, withoutTouched } from '../decide/standby/due.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../errors.ts';
import type { Container } from '../model/inventory.ts';
import type { BackupView } from '../model/storage.ts';
import { roleIn } from '../model/role.ts';
import { listThrough, nodesThatSee } from '../observe/backups.ts';
import { changeStandbys, readStandbys } from '../state/standbys.ts';
import { folderFlags } from './folders.ts';
import type { Session } from './session.ts';

/** How often new backups are looked for. */
const LOOK_EVERY_MS = 10 * 60_000;

/** Begins the refresh that is due, if nothing matters more now. Returns why it could not be begun; null: none is due. */
export async function beginDueStandbys(session: Session, result: RunResult): Promise<string[] | null> {
  const { inventory, state, runtime, args, invocation } = session;
  const wanted = Object.values(inventory.containers).filter(({ standby }) => standby !== undefined);
  const tagged = Object.values(result.observation.clusters).flatMap((view) =>
    view.guests.flatMap((guest) => (roleIn(view, guest) === 'standby' ? [guest.vmid] : [])),
  );
  // A refresh deletes the old standby.
  if (inventory.standIn !== undefined) return null;
  // Without any standby, nothing is read.
  if (wanted.length === 0 && tagged.length === 0) return null;
  const known = readStandbys(state.dir);
  const now = runtime.clock.now();
  if (known.lookedAt !== null && Math.abs(now - known.lookedAt) < LOOK_EVERY_MS) return null;
  const seen = { ...result, running: allRunning(session) };
  if (whyNotNow(seen) !== null) return null;
  const ready = wanted.filter(
    ({ name, standby }) =>
      isWell(seen, name) && standby !== undefined && whyNotThere(seen, standby.target) === null,
  );
  const newest = await newestBackups(session, result, ready);
  const refreshed = withoutTouched(known, result.observation, result.state.containers);
  const due = dueForRefresh(ready, { containers: refreshed }, newest, now);
  const clears = needsClearing(inventory.containers, known, tagged);
  const begins = (due.length > 0 || clears) && !(await isBackingUp(session, result));
  changeStandbys(state.dir, runtime.clock, ({ containers }) => ({
    lookedAt: now,
    ...(begins ? { containers: { ...containers, ...Object.fromEntries(due.map(begun)) } } : {}),
  }));
  if (!begins) return null;
  function begun(name: string) {
    const problem = 'its refresh has begun, and has not ended yet';
    return [name, { at: now, newest: newest.get(name) ?? null, problem }] as const;
  }
  try {
    await runtime.detach(
      ['standby', 'refresh', ...(clears ? [] : due), ...folderFlags(args, invocation)],
      {},
    );
    return [];
  } catch (error) {
    return [`the refresh of standbys that is due could not be begun: ${messageOf(error)}`];
  }
}

/** By container, the volid of the newest backup of its current copy: one listing for each storage. */
async function newestBackups(
  { apis, signal }: Session,
  { observation, state }: RunResult,
  wanted: readonly Container[],
): Promise<Map<string, string>> {
  const lists = new Map<string, Promise<readonly BackupView[]>>();
  const newest = new Map<string, string>();
  for (const container of wanted) {
    const current = state.containers[container.name]?.current ?? null;
    const view = observation.clusters[current?.cluster ?? ''];
    const api = apis.get(current?.cluster ?? '');
    if (current === null || view === undefined || api === undefined) continue;
    const { storage } = containerIn(container, current.cluster).backup;
    const { nodes } = nodesThatSee(view, storage);
    if (nodes.length === 0) continue;
    const key = `${current.cluster}/${storage}`;
    const list =
      lists.get(key) ??
      listThrough(api, nodes, storage, signal).then(
        ({ listed }) => listed,
        (error: unknown) => {
          // `doctor` and the next failover report a storage that can't be read.
          rethrowUnlessRequestFailed(error, signal);
          return [];
        },
      );
    lists.set(key, list);
    const own = (await list).filter(({ vmid, unfinished }) => vmid === current.vmid && unfinished === null);
    const [first] = own.toSorted((a, b) => b.at - a.at);
    if (first !== undefined) newest.set(container.name, first.volid);
  }
  return newest;
}

/** Whether a backup job is running. A job over all guests fails if a container is deleted before its turn, so the job comes first. */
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
