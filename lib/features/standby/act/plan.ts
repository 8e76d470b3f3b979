/** Plans a guest's standby: from which backup, and where. */

import type { ActContext } from '../../../act/operation/context.ts';
import { unreadBackupText, unreadNewestBackup } from '../../../decide/backups/unread.ts';
import { volidInCluster } from '../../../decide/copies/clusters-and-vmids.ts';
import { UNKNOWN_PRIVILEGES } from '../../../decide/placement/guest-issues.ts';
import { standbyModification } from '../../../decide/standby/modified.ts';
import { refreshBytes } from '../../../decide/standby/write-limit.ts';
import { diskUsedBy } from '../../../model/cluster/guest-lookup.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import { standbyVmid, type Standby } from '../../../model/copies/standby.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import { BlockedError, rethrowUnlessRequestFailed, withSubject } from '../../../util/errors.ts';
import { observeSideCopySource, placeSideCopy, type SideCopyPlacement } from '../../drill/act/side-copy.ts';
import { capacityProblem } from '../../drill/decide/test-copy.ts';
import { standbyCopyOf } from '../decide/copy.ts';
import { tagObstacle, type TagObstacle } from '../decide/tags.ts';

interface StandbyRestore extends SideCopyPlacement {
  readonly guest: ProtectedGuest;
  readonly backup: BackupView;
  /** What the restore writes. */
  readonly bytes: number;
}

export interface StandbyPlan {
  /** The restore to perform, or null. */
  readonly make: StandbyRestore | null;
  /** Standbys that are deleted afterwards. */
  readonly old: readonly Pick<Standby, 'cluster' | 'node' | 'vmid' | 'type' | 'operation'>[];
  /** Why the guest should have no standby now; null if it should have one. */
  readonly none: string | null;
}

/** Throws LockedError, FailedError or BlockedError with the obstacle. */
export async function planStandby(
  context: ActContext,
  given: ProtectedGuest,
  { target }: { readonly target: Target },
): Promise<StandbyPlan> {
  const { name } = given;
  const original = await observeSideCopySource(context, given, undefined);
  const { observation, current, backup, config } = original;
  const own = (observation.clusters[target.cluster]?.details ?? []).flatMap(({ standby, protection }) =>
    standby?.container === name && standbyModification({ standby, protection }) === null ? [standby] : [],
  );
  if (current.cluster === target.cluster && current.node === target.node)
    return { make: null, old: own, none: `the guest itself is on the standby node ${target.node}` };
  const volid = volidInCluster(given, target.cluster, backup.volid);
  const onTarget = own.filter(({ node, lock }) => node === target.node && lock !== 'create');
  const fresh = onTarget.find(({ source, backupAt }) => source === volid || backupAt > backup.at);
  const unread = unreadNewestBackup(observation.backups, current);
  if (fresh !== undefined && unread !== undefined && unread.at > fresh.backupAt)
    throw new BlockedError(
      ...withSubject(`the standby of ${name} was not refreshed`, unreadBackupText(unread), {
        hint: 'repeat the refresh later',
      }),
    );
  if (fresh !== undefined) return { make: null, old: own.filter((standby) => standby !== fresh), none: null };
  // The host that starts a standby sets its tags, by which other hosts find it.
  const obstacle = await readTagObstacle(context, target.cluster);
  if (obstacle !== null)
    throw new BlockedError(
      ...withSubject(`cannot create a standby of ${name}`, obstacle.why, {
        hint: `as root on a node, run: ${obstacle.commands.join('; ')}`,
      }),
    );
  const { guest, bars } = standbyCopyOf(
    given,
    config,
    observation.clusters[current.cluster] ?? UNKNOWN_PRIVILEGES,
  );
  const place = await placeSideCopy(context, original, {
    refusal: `cannot create a standby of ${name}`,
    guest,
    bars,
    vmidOf: (taken) => standbyVmid(given, taken),
    // A refresh needs space for two standbys. One that could never be refreshed would soon be useless.
    roomProblem: (input, to) => capacityProblem(input, to, onTarget.length === 0 ? 2 : 1),
    only: target,
  });
  const bytes = refreshBytes(backup, config, diskUsedBy(observation.clusters[current.cluster], current));
  return { make: { ...place, guest, backup, bytes }, old: own, none: null };
}

async function readTagObstacle({ apis, signal }: ActContext, cluster: string): Promise<TagObstacle | null> {
  try {
    const access = await apis.get(cluster)?.inspect.tagAccess({ signal });
    return access === undefined ? null : tagObstacle(access);
  } catch (error) {
    // If this cannot be read, the restore will show what is refused.
    rethrowUnlessRequestFailed(error, signal);
    return null;
  }
}
