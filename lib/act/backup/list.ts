/** Lists the backups of all of a guest's copies on its backup storages, with their archived configs. Read-only. */

import { byPreference } from '../../decide/backups/choose.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { parseBackupNotes } from '../../decide/backups/notes.ts';
import { nextToInspect, RECENT_BACKUPS } from '../../decide/backups/to-inspect.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import { copyName } from '../../decide/copies/names.ts';
import { detailOf, lineAt } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { Lineage } from '../../model/copies/lineage.ts';
import { standbyVmids } from '../../model/copies/standby.ts';
import type { Copy } from '../../model/decision.ts';
import { backupStoragesIn, hasSeveralStorages } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { poolSize, vmidOfEpoch } from '../../model/inventory/vmid-pool.ts';
import { viewForBackups } from '../../observe/backups/backup-view.ts';
import {
  readBackupStorage,
  readClockOffsets,
  type BackupStorageInput,
} from '../../observe/backups/backups.ts';
import { sharedReads } from '../../observe/backups/shared-reads.ts';
import { withStorageHosts } from '../../observe/backups/storage-hosts.ts';
import { FailedError } from '../../util/errors.ts';
import { onceFor } from '../../util/once.ts';
import type { ActContext } from '../operation/context.ts';
import { refuseOtherInstance, findCurrentCopy } from '../operation/current-copy.ts';
import { observeGuestsFresh } from '../operation/observe-fresh.ts';

export interface GuestBackups {
  readonly current: Copy;
  /** Why it is not certain which copy is the current one, or which backups are its own. */
  readonly problems: readonly string[];
  /** The MACs that identify the guest's backups; empty if unknown. */
  readonly macs: readonly string[];
  readonly backups: readonly BackupView[];
  /** The lineage line of the current copy; null: it has none. */
  readonly line: Lineage | null;
  /** By storage: the node through which it was listed. */
  readonly nodes: ReadonlyMap<string, string>;
}

/** The node through which one of the backups was listed. */
export function listingNode({ nodes }: GuestBackups, volid: string): string {
  const node = nodes.get(storageOf(volid));
  if (node === undefined) throw new Error(`bug: the storage of ${volid} was not listed`);
  return node;
}

/** What the listings of several guests share, so that the cluster and each storage are read once. */
export interface BackupSurvey {
  /** When the cluster had been read, epoch ms. */
  readonly at: number;
  readonly observation: Observation;
  /** The views, with the hosts of the storages. */
  readonly clusters: Observation['clusters'];
  readonly detourOf: (guest: ProtectedGuest, cluster: string) => Promise<ClusterView | null>;
  readonly readsOf: (view: ClusterView) => BackupStorageInput['api'];
}

/** Observes the guests once. Their storages are listed when the first guest needs them. */
export async function surveyBackups(
  context: ActContext,
  guests: readonly ProtectedGuest[],
): Promise<BackupSurvey> {
  const { apis, runtime, signal } = context;
  const observation = await observeGuestsFresh(context, guests, { backups: false });
  const state = context.state.read();
  const subjects = guests.map((guest) => ({
    guest,
    current: copiesOf(guest, observation, state.containers[guest.name]).current,
  }));
  const { clusters } = await withStorageHosts({ ...context, state }, observation, subjects);
  const readsOf = onceFor(
    ({ cluster }: ClusterView) => {
      const api = apis.get(cluster);
      if (api === undefined) throw new Error(`bug: cluster ${cluster} has a view, but no API`);
      return sharedReads(api);
    },
    ({ cluster, at }) => [cluster, at],
  );
  // The nodes' clocks are compared with the time of their view, so they cannot be read later.
  const quorate = Object.values(clusters).filter(({ via }) => via !== null);
  await Promise.all(quorate.map((view) => readClockOffsets({ api: readsOf(view), view, signal })));
  const detourOf = onceFor(
    (guest: ProtectedGuest, cluster: string) => viewForBackups(context, observation, guest, cluster),
    (guest, cluster) => [cluster, ...new Set([guest, ...guest.nodes].map((place) => place.cluster))],
  );
  return { at: runtime.clock.now(), observation, clusters, detourOf, readsOf };
}

interface ListOptions {
  readonly despiteOutage?: boolean;
  readonly all?: boolean;
  readonly own?: boolean;
  readonly requested?: string;
  /** A survey that includes the guest. Default: a new one. */
  readonly survey?: BackupSurvey;
}

/**
 * Throws InconclusiveError without a quorate view, and FailedError if the guest is not in the cluster or no responding
 * node can list any of its backup storages. `despiteOutage`: without a quorate view, any node that responds is asked for
 * the backups of the last known copy. Nothing may be changed on that basis. Without `all`, reads only the configs of
 * recent and protected backups, of ProxWarden's own if `own` is set, of the `requested` one, and of the one that a failover would use.
 */
export async function listGuestBackups(
  context: ActContext,
  guest: ProtectedGuest,
  { despiteOutage = false, all = true, own = false, requested, survey }: ListOptions = {},
): Promise<GuestBackups> {
  const { name, vmid } = guest;
  const { observation, clusters, detourOf, readsOf } = survey ?? (await surveyBackups(context, [guest]));
  if (!despiteOutage) refuseOtherInstance(context, guest, observation);
  const state = context.state.read();
  const record = state.containers[name];
  const known = record?.current ?? null;
  const isCutOff = despiteOutage && known !== null && observation.clusters[known.cluster]?.via == null;
  const detour = isCutOff ? await detourOf(guest, known.cluster) : null;
  const { current, problems } =
    isCutOff && detour !== null
      ? { current: known, problems: [] }
      : findCurrentCopy(context, guest, observation);
  const { cluster } = detour ?? current;
  const view = detour !== null && clusters[cluster]?.via == null ? detour : clusters[cluster];
  if (view === undefined) throw new FailedError(`${name}: cluster ${cluster} is no longer in the inventory`);
  const api = readsOf(view);
  const macs = knownMacs(guest, current, observation, record);
  const vmids = vmidsEverUsed(guest, current);
  const search = {
    guest,
    current,
    macs,
    requested,
    now: context.runtime.clock.now(),
    atLeast: RECENT_BACKUPS,
  };
  const isOfInterest = (backup: BackupView): boolean =>
    backup.protected || (own && parseBackupNotes(backup.notes)?.container === name);
  const hasAlternatives = hasSeveralStorages(guest);
  const lists = await Promise.all(
    backupStoragesIn(guest, cluster).map(async (storage) => {
      const isLocal = view.storages.some(
        (s) => s.storage === storage && s.node === current.node && !s.shared,
      );
      const result = await readBackupStorage({
        api,
        view,
        storage,
        wanted: new Set([...vmids, ...standbyVmids(vmid)]),
        toInspect: (listed) =>
          all ? listed : [...listed.filter(isOfInterest), ...nextToInspect(listed, search)],
        state,
        hasAlternatives,
        through: hasAlternatives && isLocal ? current.node : undefined,
        signal: context.signal,
      });
      return { ...result, storage };
    }),
  );
  const nodes = new Map(lists.flatMap(({ storage, node }) => (node === null ? [] : [[storage, node]])));
  if (nodes.size === 0) throw new FailedError(`${name}: ${lists.map(({ problem }) => problem).join('; ')}`);
  for (const { storage, problem } of lists.filter(({ node }) => node === null)) {
    const text = `${storage} is unreachable and may contain newer backups (${problem ?? ''})`;
    context.reporter.report({ kind: 'note', level: 'warn', container: name, text });
  }
  const found = lists.flatMap(({ backups }) => backups);
  // A backup job may also have backed up an idle standby, which is not a backup of the guest.
  const backups = found.filter(
    (listed) => vmids.has(listed.vmid) || listed.archived?.lineage?.container === name,
  );
  const line = lineAt(view, current) ?? null;
  return {
    current,
    problems: [...problems, ...unreadConfigProblems(view, current, macs)],
    macs,
    line,
    backups: backups.toSorted(byPreference(guest)),
    nodes,
  };
}

/** The vmids that copies may have had. Earlier versions cycled through the first nine. */
function vmidsEverUsed(guest: ProtectedGuest, current: Copy): Set<number> {
  const remoteVmids = Object.values(guest.elsewhere).flatMap((remote) => remote.vmids);
  const pool = Array.from({ length: Math.min(current.epoch, poolSize(guest)) }, (_, index) =>
    vmidOfEpoch(guest, index + 1),
  );
  return new Set([guest.vmid, current.vmid, ...guest.failover.vmids, ...pool, ...remoteVmids]);
}

/** Without a MAC address no backup can be matched, and that does not mean that the guest has none. */
function unreadConfigProblems(view: ClusterView, current: Copy, macs: readonly string[]): string[] {
  const isUnread = macs.length === 0 && detailOf(view, current) === undefined;
  return isUnread ? [`the config of ${copyName(current)} cannot be read`] : [];
}
