/** Lists the VMs that may not fit on their target. A backup server reports only the nominal size of their disks. Pure. */

import { freeSpaceReserve } from '../../../../decide/target/disk-space.ts';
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
    if (event !== 'node-dies' || action?.from.type !== 'qemu' || !isPbsSnapshot(action.volid ?? ''))
      return [];
    const { target, takes } = action;
    const { storages = [] } = facts.observation.clusters[target.cluster] ?? {};
    return storages.flatMap((pool) => {
      const need = pool.node === target.node ? takes?.needs?.[pool.storage] : undefined;
      if (need === undefined) return [];
      const unknown = Math.max((takes?.disks[pool.storage] ?? 0) - need.bytes, 0);
      const free = (pool.total ?? Infinity) - freeSpaceReserve(pool) - need.usedBefore - need.bytes;
      return { cluster, node, container, unknown, free, place: `${pool.storage} of ${pool.node}` };
    });
  });
  // The VMs of one node share the space.
  return [...groupBy(restores, ({ cluster, node, place }) => `${cluster} ${node} ${place}`).values()].flatMap(
    (group) => {
      const free = Math.min(...group.map((each) => each.free));
      const most = sum(group.map(({ unknown }) => unknown));
      return group.flatMap(({ cluster, container, unknown, place }) =>
        unknown === 0 || most <= free
          ? []
          : {
              cluster,
              container,
              key: 'size',
              text: `its data may not fit on ${place}, which can spare ${formatSize(Math.max(free, 0))} for VM disks of ${formatSize(most)}; the backup server does not report how full they are`,
            },
      );
    },
  );
}
