/** Decides which guests would benefit from a standby, and can have one. Pure. */

import { refreshBytes, refreshSpacingMs } from '../../../../decide/standby/write-limit.ts';
import { createEstimator, formatRoughDuration } from '../../../../decide/times/estimates.ts';
import { isTask } from '../../../../model/cluster/guest-kind.ts';
import { diskUsedBy } from '../../../../model/cluster/guest-lookup.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import { listed } from '../../../../util/text.ts';
import { DAY_MS, formatSize } from '../../../../util/units.ts';
import { nodeForStandby } from '../../../standby/decide/copy.ts';
import { finding, type ClusterContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { longestBackupInterval } from '../predictions/data-loss.ts';

/** A restore that takes longer than this is worth a standby; a shorter one isn't. */
const SLOW_RESTORE_MS = 120_000;
const SHORT_MS = 15_000;

/** Suggests standbys based on measured restore times. Nothing is suggested before the first restore. */
export function suggestStandbys(cluster: ClusterContext, { facts }: DoctorContext): DoctorFinding[] {
  const { journals = [], observation } = facts;
  const isMeasured = journals.some(({ steps }) =>
    steps.some(({ task }) => isTask(task, 'restore') && task.endedAt !== undefined),
  );
  if (!isMeasured) return [];
  const times = createEstimator(journals);
  const restores = cluster.containers.flatMap(({ guest, at, choice, isProtected }) => {
    const { name, standby, failover } = guest;
    const backup = choice?.chosen;
    if (!isProtected || failover.identity === 'same-vmid' || at === null || backup?.archived == null)
      return [];
    const { config } = backup.archived;
    const target = standby?.target ?? nodeForStandby({ guest, current: at, observation, backup, config });
    if (target === undefined) return [];
    const { storage, size: bytes } = backup;
    const ms = times.task({
      container: name,
      type: at.type,
      verb: 'restore',
      node: target.node,
      storage,
      bytes,
    });
    if (ms === null) return [];
    const written = refreshBytes(backup, config, diskUsedBy(observation.clusters[at.cluster], at));
    const gapMs = longestBackupInterval(
      cluster.facts.jobs ?? [],
      at.vmid,
      backupStoragesIn(guest, at.cluster),
    );
    const yearly = (written * 365 * DAY_MS) / Math.max(gapMs ?? DAY_MS, refreshSpacingMs(guest, written));
    return [{ name, ms, node: target.node, yearly, has: standby !== undefined }];
  });
  const reported = (those: typeof restores): string =>
    listed(those.map(({ name, ms }) => `${name} (${formatRoughDuration(ms)})`));
  const long = restores
    .filter(({ ms, has }) => !has && ms >= SLOW_RESTORE_MS)
    .toSorted((a, b) => b.ms - a.ms);
  const short = restores.filter(({ ms, has }) => has && ms < SHORT_MS);
  const about: Subject = { cluster: cluster.name, kind: 'cluster', name: cluster.name };
  return [
    ...(long.length === 0
      ? []
      : [
          finding(
            'standby-worth',
            about,
            `a standby would avoid these restore times after a node failure: ${reported(long)}`,
            `add ${listed(long.map(({ name, node, yearly }) => `standby: { node: ${node} } to ${name} (writes ${formatSize(yearly)} a year)`))}; each standby needs space for two copies, so run \`proxwarden doctor\` again after each`,
          ),
        ]),
    ...(short.length === 0
      ? []
      : [
          finding(
            'standby-small',
            about,
            `a standby saves little time for guests that restore this quickly: ${reported(short)}`,
            'remove standby from these guests if you need the space',
          ),
        ]),
  ];
}
