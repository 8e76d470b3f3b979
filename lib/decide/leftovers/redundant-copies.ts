/**
 * Decides which superseded copies contain no unique data, so that `cleanup: 7d` may remove them automatically.
 * ProxWarden stopped such a copy, backed it up completely, and restored the next copy from that backup, as the next
 * copy's lineage line records; and it has not been used since. Copies left on a failed node never qualify. Pure.
 */
import { BACKUP_SNAPSHOT } from '../../model/cluster/backup-lock.ts';
import { isTask } from '../../model/cluster/guest-kind.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { lineageMatchesGuest, type Lineage } from '../../model/copies/lineage.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { isSameLocation } from '../copies/clusters-and-vmids.ts';
import { tookOverFrom, type Copies } from '../copies/find-copies.ts';
import { backupOmissions } from '../target/omissions.ts';

/** Names the guest's data that no backup contains; empty: backups are complete. */
export function dataNotInBackup(config: ArchivedConfig): string[] {
  return [
    ...backupOmissions(config).map(({ kind, key, source }) => (kind === 'path' ? source : key)),
    // The backup has the data of such a disk, but the copy gets a volume in its place.
    ...config.mounts.filter(({ dumped }) => dumped).map(({ key }) => key),
  ];
}

export interface RedundancyInput {
  readonly container: string;
  readonly old: Copy;
  readonly copies: Pick<Copies, 'current'>;
  readonly observation: Observation;
  readonly detail: Pick<GuestDetail, 'config'>;
  /** The tasks of the copy's vmid, as its node lists them now. */
  readonly tasks: readonly { readonly type: string; readonly startedAt: number }[];
  readonly snapshots: readonly string[];
}

/** Why a copy may contain data that exists nowhere else; null: it contains none. */
export function whyNotRedundant(input: RedundancyInput): string | null {
  const { old, detail, tasks } = input;
  // An interrupted backup leaves its temporary snapshot behind.
  const snapshots = input.snapshots.filter((name) => name !== BACKUP_SNAPSHOT || old.type === 'qemu');
  // The copy was restored for a failback that failed, and was never started, so it contains only its archive's data.
  const unused = old.phase === 'restored';
  const next = unused ? null : fullSuccessorOf(input, old);
  if (next === null && !unused) return 'it may contain data written after its last backup';
  const missing = dataNotInBackup(detail.config);
  if (missing.length > 0) return `no backup contains its ${missing.join(', ')}`;
  if (snapshots.length > 0) return `it has snapshots (${snapshots.join(', ')})`;
  // A node forgets old tasks. If the task of the backup (or restore) is missing from its list, later ones may be,
  // too.
  const [verb, until] = next === null ? (['restore', Infinity] as const) : (['dump', next.at] as const);
  const known = Math.max(
    ...tasks.filter((t) => isTask(t, verb) && t.startedAt <= until).map((t) => t.startedAt),
  );
  if (known === -Infinity) return `the task log of ${old.node} no longer shows whether it was used`;
  const since = tasks.find((t) => !isTask(t, 'dump') && t.startedAt > known);
  return since === undefined
    ? null
    : `it has been used or changed since its ${unused ? 'restore' : 'backup'} (${since.type})`;
}

/**
 * The lineage line of the copy that took over all data, if the current copy descends from it; otherwise null. Each
 * later copy was restored from a backup that contained its predecessor's data.
 */
function fullSuccessorOf(input: RedundancyInput, old: Copy): Lineage | null {
  const next = successorOf(input, old);
  if (next?.whole !== 'yes') return null;
  const { current } = input.copies;
  for (let line: Lineage | null = next; line !== null;) {
    if (current !== null && line.epoch === current.epoch && isSameLocation(line, current)) return next;
    line = successorOf(input, line);
  }
  return null;
}

/** The line of the one copy that has been live after this one; null: there is none, or there are several. */
function successorOf(
  { container, observation: { clusters, backups } }: RedundancyInput,
  old: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type' | 'epoch'>,
): Lineage | null {
  const isNext = (line: Lineage): boolean => line.container === container && tookOverFrom(line, old);
  const [next, second] = Object.values(clusters).flatMap(({ cluster, lineages }) =>
    lineages.flatMap(({ node, vmid, line }) =>
      lineageMatchesGuest(line, { cluster, node, vmid }) && isNext(line) ? [line] : [],
    ),
  );
  // A copy that was deleted for a failback is known only from its backups.
  const gone = backups.flatMap(({ archived }) => archived?.lineage ?? []).find(isNext);
  const line = next ?? gone;
  return line?.phase === 'live' && second === undefined ? line : null;
}
