/**
 * The housekeeping of `backup.copy`. Once a minute each node lists the archives. If they have changed, it prunes its own
 * storage, and pulls the next archive that it lacks. The copy itself runs without ProxWarden.
 */

import { readCopying } from '../../../act/backup/copy-archive.ts';
import type { RunResult } from '../../../act/check-and-failover.ts';
import type { FinishedRun } from '../../../cli/run/housekeeping.ts';
import type { Session } from '../../../cli/session.ts';
import {
  keeperOf,
  nodeStoragesOf,
  storageOfNode,
  type NodeStorage,
} from '../../../decide/backups/keepers.ts';
import { nodeOfHost } from '../../../model/cluster/node-key.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { KeeperRecord } from '../../../model/state/copying.ts';
import type { CopyingStatus } from '../../../shell/copy-archive.ts';
import { installedNodes } from '../../../state/installed-nodes.ts';
import { hostOf } from '../../../tell/notify/send-alerts.ts';
import { rethrowUnlessStepFailed } from '../../../util/errors.ts';
import { getOwn, groupBy } from '../../../util/lists.ts';
import { HOUR_MS, MINUTE_MS } from '../../../util/units.ts';
import { pruneArchives } from '../act/prune.ts';
import { pullNext } from '../act/pull.ts';
import { findSharing } from '../act/sharing.ts';
import { msUntilRetry, RETRY_MS, type KeptGuest } from '../decide/due.ts';
import { problemsAwaitingKeeper, withInheritedProblems } from '../decide/handover.ts';
import { listArchives } from '../observe/listings.ts';

/** A little less than a minute, so that a run in each minute lists them. */
const LIST_MS = 0.9 * MINUTE_MS;
/** A backup on a shared storage can become too old without any change of the archives. */
const RECHECK_MS = 6 * HOUR_MS;

/** Returns any errors. */
export async function keepBackups(session: Session, run: FinishedRun): Promise<string[]> {
  const errors: string[] = [];
  const installed = installedNodes(run.state);
  const self = nodeOfHost(hostOf(session.runtime));
  for (const view of Object.values(run.observation.clusters)) {
    if (!view.quorate || (view.outdated ?? []).length > 0) continue;
    const guests = keptGuestsOf(session, run, view);
    const places = groupBy(
      guests.flatMap(({ guest }) => nodeStoragesOf(guest, view)),
      ({ storage }) => storage,
    );
    for (const [place] of places.values()) {
      if (place === undefined || !apiResponds(view, place.node)) continue;
      // A node without ProxWarden is served by the others.
      if (place.node !== self && installed.includes(place.node)) continue;
      const own = guests.filter(({ guest }) => storageOfNode(guest, view, place.node) === place.storage);
      errors.push(...(await serve(session, run, view, place, own)));
    }
  }
  return errors;
}

/** The guests whose newest archive was not found on their keeper, if that is one of these nodes. */
export async function uncopiedGuests(
  session: Session,
  run: RunResult,
  keepers: readonly string[],
): Promise<string[]> {
  const names: string[] = [];
  for (const view of Object.values(run.observation.clusters)) {
    const guests = keptGuestsOf(session, run, view).filter(
      ({ current, keeper }) => keepers.includes(keeper.node) && apiResponds(view, current.node),
    );
    for (const own of groupBy(guests, ({ keeper }) => keeper.storage).values()) {
      const listings = own[0] && (await listArchives(session, view, own[0].keeper, own));
      names.push(...(listings?.lacking ?? []).map(({ guest }) => guest.name));
    }
  }
  return names;
}

function keptGuestsOf({ inventory }: Session, { state }: RunResult, view: ClusterView): KeptGuest[] {
  return Object.values(inventory.guests)
    .toSorted((a, b) => a.priority - b.priority)
    .flatMap((guest) => {
      const current = state.containers[guest.name]?.current;
      if (guest.mode !== 'protect' || current?.cluster !== view.cluster) return [];
      const keeper = keeperOf(guest, view, current.node);
      const { copy } = guest.backup;
      return keeper === null || copy === undefined ? [] : [{ ...copy, guest, current, keeper }];
    });
}

async function serve(
  session: Session,
  run: FinishedRun,
  view: ClusterView,
  place: NodeStorage,
  guests: readonly KeptGuest[],
): Promise<string[]> {
  const { state, runtime, inventory, operations } = session;
  const key = `${view.cluster}/${place.storage}`;
  const now = runtime.clock.now();
  const { keepers = {} } = state.read();
  const keptHere = guests.filter(({ keeper }) => keeper.node === place.node);
  const record = withInheritedProblems(keepers, key, keptHere);
  const save = (fields: Partial<KeeperRecord>): Promise<unknown> =>
    state.update((s) => {
      // This record now has the problems that a guest's former keeper has reported.
      for (const { problems } of Object.values(s.keepers ?? {}))
        for (const { guest } of keptHere) delete problems[guest.name];
      s.keepers = { ...s.keepers, [key]: { ...record, listedAt: now, ...fields } };
    });
  const isDue = now >= record.dueAt || record.dueAt - now > RECHECK_MS;
  if (!isDue && Math.abs(now - record.listedAt) < LIST_MS) return [];
  // A restore needs the disks, and a move the link.
  if (operations.running().some(({ kind, data }) => kind === 'failover' && data.verifiedAt === null))
    return [];
  // The status comes before the listings, which then show a copy that has just ended.
  const early = record.started === undefined ? undefined : await statusOf(session, place, guests);
  if (early?.kind === 'running') return [];
  const reachable = guests.filter(({ current, keeper }) =>
    [current, keeper].every(({ node }) => apiResponds(view, node)),
  );
  // While a guest's keeper is down, its own node prunes its archives as a keeper would.
  const alone = guests
    .filter((kept) => kept.current.node === place.node && !reachable.includes(kept))
    .map((kept) => ({ ...kept, keeper: place }));
  const listings = await listArchives(session, view, place, [...reachable, ...alone]);
  const { digest: seen, crowded } = listings;
  const lacking = listings.lacking.filter((kept) => reachable.includes(kept));
  const isUnchanged = !isDue && seen === record.seen;
  const status = isUnchanged ? undefined : (early ?? (await statusOf(session, place, guests)));
  if (status === undefined || status.kind === 'running') {
    await save(isUnchanged ? {} : { seen: '' });
    return [];
  }

  const isIdle = ({ guest }: KeptGuest): boolean => !run.busy.has(guest.name);
  const { separate, sharing } = await findSharing(session, place, crowded, record.sharing);
  const pruned: (readonly string[] | null)[] = [];
  for (const kept of crowded) {
    const mayPrune = isIdle(kept) && !run.isHeld(kept.guest.name) && inventory.standIn === undefined;
    pruned.push(
      mayPrune
        ? await pruneArchives(session, kept, place.storage, separate.includes(kept.keeper.node))
        : null,
    );
  }
  // Nothing new is known about a guest that is busy, or whose node does not respond.
  const open = keptHere.filter(
    (kept) => lacking.includes(kept) || !reachable.includes(kept) || !isIdle(kept),
  );
  const known = Object.entries(record.problems).filter(([name]) =>
    open.some(({ guest }) => guest.name === name),
  );
  const due = lacking.filter(isIdle);
  const { started, problems } = await pullNext(session, {
    observation: run.observation,
    guests: due,
    record: { started: record.started, problems: Object.fromEntries(known) },
    status,
  });
  // A change of the keeper solves nothing. The new one takes the problem over once it responds.
  const handedOver = problemsAwaitingKeeper(
    state.read().keepers?.[key],
    view,
    guests.filter((kept) => !keptHere.includes(kept)),
  );
  const waits = [
    RECHECK_MS,
    ...(pruned.some((errors) => errors?.length !== 0) ? [RETRY_MS] : []),
    ...due
      .flatMap(({ guest }) => getOwn(problems, guest.name) ?? [])
      .map((problem) => msUntilRetry(problem, runtime.clock.now())),
    ...(reachable.every(isIdle) ? [] : [LIST_MS]),
    ...(started === undefined ? [] : [0]),
  ];
  await save({
    seen,
    dueAt: runtime.clock.now() + Math.min(...waits),
    started,
    problems: { ...handedOver, ...problems },
    sharing,
  });
  return pruned.flatMap((errors) => errors ?? []);
}

/** If the status cannot be read, the start of the next copy fails for the same reason, and reports it. */
async function statusOf(
  session: Session,
  place: NodeStorage,
  [first]: readonly KeptGuest[],
): Promise<CopyingStatus> {
  try {
    return first === undefined
      ? { kind: 'idle' }
      : await readCopying({ ...session, guest: first.guest }, place);
  } catch (error) {
    rethrowUnlessStepFailed(error, session.signal);
    return { kind: 'idle' };
  }
}
