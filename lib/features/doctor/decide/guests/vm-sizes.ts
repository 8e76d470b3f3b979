/**
 * Lists the VMs that may not fit on their target. A backup server reports only the nominal size of their disks, and ZFS
 * may compress their data less than the archive does. Pure.
 */

import { isCompressing } from '../../../../decide/placement/disk-space.ts';
import { accountOf, spareFor } from '../../../../decide/space/account.ts';
import { diskUsedBy } from '../../../../model/cluster/guest-lookup.ts';
import { isPbsSnapshot } from '../../../../model/cluster/volid.ts';
import { groupBy, sum } from '../../../../util/lists.ts';
import { formatSize } from '../../../../util/units.ts';
import type { DoctorContext } from '../context.ts';
import type { NotVerified } from '../not-verified.ts';
import type { Consequence } from '../predictions/consequence.ts';

export function unverifiedVmSizes(
  { facts }: DoctorContext,
  consequences: readonly Consequence[],
): NotVerified[] {
  const restores = consequences.flatMap(({ event, cluster, node, container, action }) => {
    if (event !== 'node-dies' || action?.from.type !== 'qemu') return [];
    const { from, target, takes, volid } = action;
    const { clusters } = facts.observation;
    const { storages = [] } = clusters[target.cluster] ?? {};
    const isOnServer = isPbsSnapshot(volid ?? '');
    const measured = isOnServer ? null : diskUsedBy(clusters[from.cluster], from);
    return storages.flatMap((pool) => {
      const need = pool.node === target.node ? takes?.needs?.[pool.storage] : undefined;
      if (need === undefined) return [];
      const data = measured ?? (isOnServer || isCompressing(pool) ? Infinity : 0);
      const unknown = Math.max(Math.min(takes?.disks[pool.storage] ?? 0, data) - need.bytes, 0);
      const account = accountOf({ ...pool, used: need.usedBefore });
      const free = account === null ? Infinity : spareFor(account, 'restore') - need.bytes;
      return {
        cluster,
        node,
        container,
        isOnServer,
        data,
        unknown,
        free,
        place: `${pool.storage} of ${pool.node}`,
      };
    });
  });
  // The VMs of one node share the space.
  return [...groupBy(restores, ({ cluster, node, place }) => `${cluster} ${node} ${place}`).values()].flatMap(
    (group) => {
      const free = Math.min(...group.map((each) => each.free));
      const most = sum(group.map(({ unknown }) => unknown));
      return group.flatMap(({ cluster, container, isOnServer, data, unknown, place }) => {
        if (unknown === 0 || most <= free) return [];
        const why =
          data === Infinity
            ? `, which can spare ${formatSize(Math.max(free, 0))} for VM disks of ${formatSize(most)}; ${isOnServer ? 'the backup server does not report how full they are' : `\`proxwarden backup ${container}\` measures how full they are`}`
            : `, which lacks up to ${formatSize(most - free)}; the VM has ${formatSize(data)} before compression`;
        return { cluster, container, key: 'size', text: `its data may not fit on ${place}${why}` };
      });
    },
  );
}
