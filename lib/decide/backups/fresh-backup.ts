/** Whether a fresh backup of a living source can be made. This is checked before the source is stopped for it. Pure. */
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { formatSize } from '../../util/units.ts';
import { fail, pass } from '../gate.ts';
import { guestForCluster } from '../copies/clusters-and-vmids.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import type { Gate, Copy } from '../../model/decision.ts';
import type { GuestState } from '../../model/state/state.ts';
import { backupAtRiskOfPruning } from './pre-outage.ts';

/** A container may grow by this factor between two backups. */
const GROWTH_FACTOR = 1.2;

/** Folders for temporary files and caches: programs create their content anew. */
const TRANSIENT_PATHS = /^\/?(tmp|var\/tmp|var\/cache|run|var\/run|var\/lock|proc|sys|dev|lost\+found)(\/|$)/;

/** Whether programs create the content of that path anew. */
export function isTransientPath(path: string): boolean {
  return TRANSIENT_PATHS.test(path);
}

/** Paths that a node leaves out of every backup and a container may miss; none when the node's setting has not been read. */
export function excludedDataPaths(view: Pick<ClusterView, 'nodes'>, node: string): string[] {
  const { leftOut = [] } = view.nodes.find((n) => n.name === node) ?? {};
  return leftOut.filter((path) => !isTransientPath(path));
}

/** The gate `backup` of a failover whose source lives. Without it the source could be stopped for nothing. */
export function freshBackupGate(
  view: ClusterView,
  { name, backup: { storage: id, keep }, failover }: ProtectedGuest,
  current: Copy,
  backups: readonly BackupView[],
  record: Pick<GuestState, 'kept'>,
): Gate {
  const { node } = current;
  const storage = view.storages.find((s) => s.node === node && s.storage === id);
  const fix = `compare backup.storage with \`pvesm status\` on ${node}; the token needs Datastore.Audit on it`;
  if (storage === undefined)
    return fail('backup', `${node} can't see the backup storage ${id}, so no fresh one can be made`, fix);
  if (!storage.active)
    return fail('backup', `storage ${id} is not active on ${node}, so no fresh one can be made`, fix);
  if (!storage.content.includes('backup'))
    return fail(
      'backup',
      `storage ${id} takes no backups (its content is ${storage.content.join(', ')})`,
      fix,
    );
  const missing = excludedDataPaths(view, node);
  const without = `/etc/vzdump.conf of ${node} leaves ${missing.join(', ')} out of every backup`;
  if (missing.length > 0 && !failover.acceptLoss.includes('exclude-path'))
    return fail(
      'backup',
      `${without}, so the copy would come up without it`,
      `take it out of exclude-path there; if ${name} has nothing there that matters, failover.acceptLoss: [exclude-path] says so`,
    );
  const lost = backupAtRiskOfPruning(record, backups);
  if (lost !== null)
    return fail(
      'backup',
      `the fresh one would push out ${lost.volid}, the last one from before the outage: ${id} keeps no more, and it can't be protected (${lost.why})`,
      `protect it in Proxmox's list of backups, or let ${id} keep one more`,
    );
  const made = pass(
    'backup',
    `a fresh one is made on ${id} once it is stopped${missing.length === 0 ? '' : `; ${without}, which the inventory accepts`}`,
  );
  const full = backupSpaceProblem(view, id, current, backups);
  return full === null
    ? made
    : fail(
        'backup',
        `storage ${id} has ${full}: the source would be stopped for nothing`,
        keep === null
          ? `free space on ${id}: \`proxwarden backup list ${name}\` shows what it holds`
          : `free space on ${id}, for example with \`proxwarden backup prune ${name}\``,
      );
}

/** Why nobody knows which backups the container has; null: they are known. */
export function backupListProblem(
  { unlisted = [] }: Pick<Observation, 'unlisted'>,
  guest: ProtectedGuest,
  { cluster }: Pick<Copy, 'cluster'>,
): string | null {
  const { storage } = guestForCluster(guest, cluster).backup;
  return unlisted.find((entry) => entry.cluster === cluster && entry.storage === storage)?.why ?? null;
}

/** Why the next backup of that copy does not fit onto the storage (`0 B free, and …`); null: it fits, or nobody knows. */
export function backupSpaceProblem(
  view: ClusterView,
  id: string,
  { cluster, node, vmid }: Copy,
  backups: readonly BackupView[],
): string | null {
  const storage = view.storages.find((s) => s.node === node && s.storage === id);
  const free = storage?.total == null || storage.used === null ? null : storage.total - storage.used;
  const last = backups
    .filter((b) => b.cluster === cluster && b.storage === id && b.vmid === vmid && b.unfinished === null)
    .toSorted((a, b) => b.at - a.at)[0];
  const used = view.guests.find((g) => g.vmid === vmid && g.node === node)?.diskUsed ?? null;
  // A backup server stores only the changes, so the last backup's size says nothing about the next one.
  const incremental = storage?.type === 'pbs' && last !== undefined;
  const need = incremental ? 1 : last !== undefined ? last.size * GROWTH_FACTOR : used;
  if (free === null || need === null || free >= need) return null;
  const why = incremental
    ? 'it is full'
    : `the new backup may need ${formatSize(need)} (${last === undefined ? 'what its disk holds' : `the last one was ${formatSize(last.size)}`})`;
  return `${formatSize(free)} free, and ${why}`;
}
