/**
 * Protects the last backup from before an outage, whatever else is done about the outage, and lifts the protection when nobody
 * needs the backup any more.
 */
import { assess } from '../../decide/decide.ts';
import { lastBefore } from '../../decide/backups/keep.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { containerIn } from '../../decide/copies/clusters-and-vmids.ts';
import { messageOf, PveError, rethrowUnlessExpected, rethrowUnlessRequestFailed } from '../../errors.ts';
import type { Verdict } from '../../model/decision.ts';
import type { Container } from '../../model/inventory.ts';
import type { Observation } from '../../model/observation.ts';
import type { ContainerState, KeptBackup, State } from '../../model/state.ts';
import { archiveOf, storageOf, vmidOf } from '../../model/volid.ts';
import { nodesThatSee } from '../../observe/backups.ts';
import type { ActContext } from '../operation/context.ts';
import { NoQuorum, quorateApi } from '../operation/steps.ts';

/**
 * Protects and releases backups, and returns the new state. If a storage doesn't answer now, the next run continues with all
 * its backups: one that hangs must not hold up a failover once for each container.
 */
export async function keepBackups(
  context: ActContext,
  observation: Observation,
  busy: ReadonlyMap<string, string>,
  assessWith = assess,
): Promise<State> {
  const { inventory, state } = context;
  const now = await withDropped(state);
  const isQuiet = Object.values(now.containers).every(({ down, kept }) => !down && kept === undefined);
  if (isQuiet || now.paused !== null) return now;
  const silent = new Set<string>();
  const unlessSilent = async (backup: KeptBackup, ask: () => Promise<boolean>): Promise<void> => {
    const place = `${backup.cluster}/${storageOf(backup.volid)}`;
    if (!silent.has(place) && !(await ask())) silent.add(place);
  };
  for (const { container, incarnations } of assessWith(inventory, observation, now)) {
    const record = now.containers[container.name];
    const { current } = incarnations;
    if (record === undefined || current === null || busy.has(container.name) || container.mode !== 'protect')
      continue;
    const one = { ...context, observation, container };
    for (const kept of record.kept ?? []) {
      if (kept.released === true) await unlessSilent(kept, () => release(one, kept));
      else await noteMended(one, kept, record.verdict);
    }
    if (!record.down || record.downSince === null) continue;
    const macs = knownMacs(container, current, observation, record);
    const last = lastBefore(record.downSince, observation.backups, { container, current, macs });
    if (last === null || last.protected) continue;
    const backup = { cluster: last.cluster, volid: last.volid };
    await unlessSilent(backup, () => protect(one, backup));
  }
  return state.read();
}

/**
 * The state with entries that an older version has dropped. Such a version, sharing the state, drops `kept` but leaves the
 * notes in `told`. Without them nobody would lift the protection.
 */
async function withDropped(state: ActContext['state']): Promise<State> {
  const now = state.read();
  const isDropped = ([name, { kept }]: [string, ContainerState]): boolean =>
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

function keyOf(container: string): string {
  return `kept ${container}`;
}

type One = ActContext & { readonly observation: Observation; readonly container: Container };

/** False: it is not known now whether the backup is protected. */
async function protect(one: One, backup: KeptBackup): Promise<boolean> {
  const { container, state, teller } = one;
  const before = state.read().containers[container.name]?.kept?.find((kept) => isSame(kept, backup));
  // Noted first, so that if this runner dies now, the next one knows about the protection.
  if (before === undefined) await note(one, backup, backup);
  const refused = await setProtection(one, backup, true);
  if (refused === undefined) return false;
  if (refused === null) {
    await note(one, backup, backup);
    const text = `${backup.volid} is from before the outage: it is protected until ${container.name} has answered for a day`;
    teller.tell({ kind: 'note', level: 'info', container: container.name, text });
  } else if (before?.refused !== refused) {
    await note(one, backup, { ...backup, refused, pruned: await isPruned(one, backup) });
    const text = `${backup.volid} is from before the outage, and could not be protected from being pruned (${refused})`;
    teller.tell({ kind: 'note', level: 'warn', container: container.name, text });
  }
  return true;
}

/** False: it is not known now whether the backup is released. */
async function release(one: One, backup: KeptBackup): Promise<boolean> {
  const refused = backup.refused === undefined ? await setProtection(one, backup, false) : null;
  if (refused === undefined) return false;
  await note(one, backup, null);
  const text =
    refused === null
      ? `${backup.volid} is no longer protected`
      : `${backup.volid} may still be protected (${refused})`;
  one.teller.tell({ kind: 'note', level: 'info', container: one.container.name, text });
  return true;
}

/** Null: it is done; a text: why it is refused; undefined: not known now. */
async function setProtection(
  one: One,
  { cluster, volid }: KeptBackup,
  on: boolean,
): Promise<string | null | undefined> {
  const { storage } = containerIn(one.container, cluster).backup;
  const view = one.observation.clusters[cluster];
  const node = view === undefined ? undefined : nodesThatSee(view, storage).nodes[0];
  if (node === undefined) return undefined;
  try {
    await (await quorateApi(one, cluster)).protectBackup(node, volid, on, { signal: one.signal });
    return null;
  } catch (error) {
    rethrowUnlessExpected(error, one.signal);
    if (!(error instanceof PveError || error instanceof NoQuorum)) throw error;
    return error instanceof PveError && error.outcome === 'refused' ? messageOf(error) : undefined;
  }
}

/**
 * Whether the next backup would push this one out, since the storage keeps only so many unprotected ones. If nobody can say,
 * the answer is yes.
 */
async function isPruned(
  { apis, container, observation, signal }: One,
  { cluster, volid }: KeptBackup,
): Promise<boolean> {
  const { storage } = containerIn(container, cluster).backup;
  try {
    const definitions = (await apis.get(cluster)?.inspect.storages({ signal })) ?? [];
    const { 'keep-all': all, ...keep } = definitions.find((d) => d.storage === storage)?.retention ?? {};
    const limit = Object.values(keep).reduce((sum, count) => sum + count, 0);
    const there = observation.backups.filter(
      (b) => b.cluster === cluster && b.vmid === vmidOf(volid) && !b.protected,
    );
    return all !== 1 && limit > 0 && there.length >= limit;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return true;
  }
}

/** Notes since when the service has answered. Each failure begins its day anew. */
async function noteMended(one: One, kept: KeptBackup, verdict: Verdict | null): Promise<void> {
  const { mendedAt, ...broken } = kept;
  if (verdict?.kind === 'unhealthy' && mendedAt !== undefined) await note(one, kept, broken);
  if (verdict?.kind === 'healthy' && mendedAt === undefined)
    await note(one, kept, { ...kept, mendedAt: one.runtime.clock.now() });
}

/** Stores `now` as the new entry of a kept backup; null: removes the entry. */
async function note({ container, state }: One, backup: KeptBackup, now: KeptBackup | null): Promise<void> {
  await state.update((s) => {
    const record = s.containers[container.name];
    if (record === undefined) return;
    const before = record.kept ?? [];
    const kept = before.flatMap((one) => (isSame(one, backup) ? (now ?? []) : [one]));
    // After several outages, the backups from before the first and the last one are kept, since a token may protect only five.
    if (now !== null && !before.some((one) => isSame(one, backup)))
      kept.splice(1, Infinity, ...kept.slice(1).map((one) => ({ ...one, released: true as const })), now);
    if (kept.length > 0) record.kept = kept;
    else delete record.kept;
    const ours = kept.filter(({ refused }) => refused === undefined);
    const key = keyOf(container.name);
    if (ours.length > 0) s.told[key] = ours.map(({ cluster, volid }) => `${cluster} ${volid}`).join('\n');
    else delete s.told[key];
  });
}

function isSame(one: KeptBackup, other: KeptBackup): boolean {
  return archiveOf(one.volid) === archiveOf(other.volid);
}
