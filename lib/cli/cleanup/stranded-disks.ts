/** Names the disks whose config a failed failback has deleted. A token can neither list nor delete them. */

import { freeDisksAdvice } from '../../act/copy/restore/leftover-disks.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOf, guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Operation } from '../../model/operation.ts';
import { textOf } from '../../util/advice.ts';

export function strandedDiskLines(
  name: string,
  journals: readonly Operation[],
  { clusters }: Observation,
): string[] {
  const lines = journals.flatMap((op) => {
    if (op.kind !== 'failover' || op.container !== name || op.data.overwritten?.areLeft !== true) return [];
    const old = op.action?.ownVmid?.over;
    const view = clusters[old?.cluster ?? ''];
    if (old == null || view?.quorate !== true) return [];
    // Once the owner has deleted such a disk, a later restore uses its name again.
    const configs = guestsAt(view, old.vmid).map((listed) => detailOf(view, listed)?.config);
    const isUnused = (volid: string): boolean =>
      configs.every(
        (config) =>
          config !== undefined &&
          [...config.mounts, ...(config.unused ?? [])].every(({ source }) => source !== volid),
      );
    const left = op.data.overwritten.volids.filter(isUnused);
    return left.length === 0
      ? []
      : `${name}: a failed failback has left the old disks of ${guestLabel(old)} without a config, unless you have deleted them since; ${textOf(freeDisksAdvice(old.node, left))}`;
  });
  return [...new Set(lines)];
}
