/**
 * Protects the last backup from before an outage, however the outage is handled, and removes the protection when the
 * backup is no longer needed.
 */
import { assess } from '../../decide/decide.ts';
import { lastBackupBefore } from '../../decide/backups/pre-outage.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { messageOf, PveError, rethrowUnlessExpected, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { Verdict } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { GuestState, PreOutageBackup, State } from '../../model/state/state.ts';
import { archiveOf, storageOf, vmidOfVolid } from '../../model/cluster/volid.ts';
import { nodesWithStorage } from '../../observe/backups/backups.ts';
import type { ActContext } from '../operation/context.ts';
import { NoQuorumError, quorateApi } from '../operation/steps.ts';
import { mayAct } from '../../decide/instances.ts';

/**
 * Protects and releases backups, and returns the new state. If a storage does not respond, all of its backups are left
 * to the next run: a hung storage must not delay a failover once per guest.
 */
export async function protectPreOutageBackups(
  context: ActContext,
  observation: Observation,
  busy: ReadonlyMap<string, string>,
  assessWith = assess,
): Promise<State> {
  const { inventory, state } = context;
  const now = await restoreDroppedEntries(state);
  const isQuiet = Object.values(now.containers).every(({ down, kept }) => !down && kept === undefined);
  if (isQuiet || now.paused !== null) return now;
  const unreachableStorages = new Set<string>();
  const ifStorageReachable = async (backup: PreOutageBackup, ask: () => Promise<boolean>): Promise<void> => {
    const place = `${backup.cluster}/${storageOf(backup.volid)}`;
    if (!unreachableStorages.has(place) && !(await ask())) unreachableStorages.add(place);
  };
  for (const { guest, copies } of assessWith(inventory, observation, now)) {
    const record = now.containers[guest.name];
    const { current } = copies;
    if (record === undefined || current === null || busy.has(guest.name) || guest.mode !== 'protect')
      continue;
    const guestContext = { ...context, observation, guest };
    for (const kept of record.kept ?? []) {
      if (kept.released === true) await ifStorageReachable(kept, () => release(guestContext, kept));
      else await recordHealthySince(guestContext, kept, record.verdict);
    }
    if (!record.down || record.downSince === null || !mayAct({ inventory, guest, copies, observation }))
      continue;
    const macs = knownMacs(guest, current, observation, record);
    const last = lastBackupBefore(record.downSince, observation.backups, { guest, current, macs });
    if (last === null || last.protected) continue;
    const backup = { cluster: last.cluster, volid: last.volid };
    await ifStorageReachable(backup, () => protect(guestContext, backup));
  }
  return state.read();
}

/**
 * Returns the state with entries restored that an older version dropped. An older version that shares the state drops
 * `kept` but preserves the notes in `told`. Without those notes the protection would never be removed.
 */
async function restoreDroppedEntries(state: ActContext['state']): Promise<State> {
  const now = state.read();
  const isDropped = ([name, { kept }]: [string, GuestState]): boolean =>
    kept === undefined && now.told[keyOf(name)] !== undefined;
  if (!Object.entries(now.containers).some(isDropped)) return now;
  return state.update((s) => {
    for (const [name, record] of Object.entries(s.containers))
      record.kept ??= s.told[keyOf(name)]?.split('\n').map((text) => {
        const [cluster = '', volid = ''] = text.split(' ');
        return { cluster, volid };
      });
  });
}

function keyOf(guest: string): string {
  return `kept ${guest}`;
}

type GuestContext = ActContext & { readonly observation: Observation; readonly guest: ProtectedGuest };

/** Returns false if it is unknown whether the backup is protected. */
async function protect(context: GuestContext, backup: PreOutageBackup): Promise<boolean> {
  const { guest, state, reporter } = context;
  const before = state.read().containers[guest.name]?.kept?.find((kept) => isSameArchive(kept, backup));
  // Record it first, so that the next run knows about the protection if this process is killed now.
  if (before === undefined) await storeEntry(context, backup, backup);
  const refused = await setProtection(context, backup, true);
  if (refused === undefined) return false;
  if (refused === null) {
    await storeEntry(context, backup, backup);
    const text = `${backup.volid} predates the outage and is protected until ${guest.name} has been healthy for a day`;
    reporter.report({ kind: 'note', level: 'info', container: guest.name, text });
  } else if (before?.refused !== refused) {
    await storeEntry(context, backup, { ...backup, refused, pruned: await wouldBePruned(context, backup) });
    const text = `${backup.volid} predates the outage but could not be protected from pruning (${refused})`;
    reporter.report({ kind: 'note', level: 'warn', container: guest.name, text });
  }
  return true;
}

/** Returns false if it is unknown whether the backup is released. */
async function release(context: GuestContext, backup: PreOutageBackup): Promise<boolean> {
  const refused = backup.refused === undefined ? await setProtection(context, backup, false) : null;
  if (refused === undefined) return false;
  await storeEntry(context, backup, null);
  const text =
    refused === null
      ? `${backup.volid} is no longer protected`
      : `${backup.volid} may still be protected (${refused})`;
  context.reporter.report({ kind: 'note', level: 'info', container: context.guest.name, text });
  return true;
}

/** Returns null on success, the reason if the request is refused, and undefined if the result is unknown. */
async function setProtection(
  context: GuestContext,
  { cluster, volid }: PreOutageBackup,
  on: boolean,
): Promise<string | null | undefined> {
  const storage = storageOf(volid);
  const view = context.observation.clusters[cluster];
  const node = view === undefined ? undefined : nodesWithStorage(view, storage).nodes[0];
  if (node === undefined) return undefined;
  try {
    await (await quorateApi(context, cluster)).protectBackup(node, volid, on, { signal: context.signal });
    return null;
  } catch (error) {
    rethrowUnlessExpected(error, context.signal);
    if (!(error instanceof PveError || error instanceof NoQuorumError)) throw error;
    return error instanceof PveError && error.outcome === 'refused' ? messageOf(error) : undefined;
  }
}

/**
 * Whether the next backup would prune this one, because the storage keeps a limited number of unprotected backups.
 * Returns true if the retention settings cannot be read.
 */
async function wouldBePruned(
  { apis, observation, signal }: GuestContext,
  { cluster, volid }: PreOutageBackup,
): Promise<boolean> {
  const storage = storageOf(volid);
  try {
    const definitions = (await apis.get(cluster)?.inspect.storages({ signal })) ?? [];
    const { 'keep-all': all, ...keep } = definitions.find((d) => d.storage === storage)?.retention ?? {};
    const limit = Object.values(keep).reduce((sum, count) => sum + count, 0);
    const there = observation.backups.filter(
      (b) => b.cluster === cluster && b.storage === storage && b.vmid === vmidOfVolid(volid) && !b.protected,
    );
    return all !== 1 && limit > 0 && there.length >= limit;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return true;
  }
}

/** Records since when the service has been healthy. Each failure restarts the one-day period. */
async function recordHealthySince(
  context: GuestContext,
  kept: PreOutageBackup,
  verdict: Verdict | null,
): Promise<void> {
  const { mendedAt, ...broken } = kept;
  if (verdict?.kind === 'unhealthy' && mendedAt !== undefined) await storeEntry(context, kept, broken);
  if (verdict?.kind === 'healthy' && mendedAt === undefined)
    await storeEntry(context, kept, { ...kept, mendedAt: context.runtime.clock.now() });
}

/** Stores `now` as the new entry of a kept backup; null: removes the entry. */
async function storeEntry(
  { guest, state }: GuestContext,
  backup: PreOutageBackup,
  now: PreOutageBackup | null,
): Promise<void> {
  await state.update((s) => {
    const record = s.containers[guest.name];
    if (record === undefined) return;
    const before = record.kept ?? [];
    const kept = before.flatMap((earlier) => (isSameArchive(earlier, backup) ? (now ?? []) : [earlier]));
    // After several outages, keep only the backups from before the first and the last: a token may protect only five.
    if (now !== null && !before.some((earlier) => isSameArchive(earlier, backup)))
      kept.splice(1, Infinity, ...kept.slice(1).map((older) => ({ ...older, released: true as const })), now);
    if (kept.length > 0) record.kept = kept;
    else delete record.kept;
    const ours = kept.filter(({ refused }) => refused === undefined);
    const key = keyOf(guest.name);
    if (ours.length > 0) s.told[key] = ours.map(({ cluster, volid }) => `${cluster} ${volid}`).join('\n');
    else delete s.told[key];
  });
}

function isSameArchive(backup: PreOutageBackup, other: PreOutageBackup): boolean {
  return archiveOf(backup.volid) === archiveOf(other.volid);
}
