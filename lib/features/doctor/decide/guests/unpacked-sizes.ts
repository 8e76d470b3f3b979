/** Lists the containers on ZFS whose data may not fit into their disks on another storage type. Pure. */

import {
  compressedVolumeIssues,
  decompressedVolumes,
} from '../../../../decide/placement/compressed-volumes.ts';
import { diskLayout } from '../../../../decide/placement/disk-layout.ts';
import { isPbsSnapshot } from '../../../../model/cluster/volid.ts';
import { listed } from '../../../../util/text.ts';
import type { DoctorContext } from '../context.ts';
import type { NotVerified } from '../not-verified.ts';
import { usableTargets } from './storages-and-targets.ts';

export function unverifiedSizes({ clusters }: DoctorContext): NotVerified[] {
  return clusters.flatMap(({ name: cluster, containers }) =>
    containers.flatMap((context): NotVerified[] => {
      const backup = context.choice?.chosen ?? null;
      if (!context.isProtected || backup === null) return [];
      const config = backup.archived?.config ?? null;
      const isMeasured = isPbsSnapshot(backup.volid) || backup.unpackedBytes !== undefined;
      const doubtful = clusters.flatMap((candidate) =>
        usableTargets(context, candidate).filter((target) => {
          const { guest } = diskLayout({ guest: context.guest, config }, target, candidate.view ?? undefined);
          const storages = candidate.view?.storages.filter(({ node }) => node === target.node) ?? [];
          return isMeasured
            ? compressedVolumeIssues(guest, config, storages, backup).some(
                ({ severity }) => severity === 'tight',
              )
            : decompressedVolumes(guest, config, storages) !== null;
        }),
      );
      const { name } = context.guest;
      const advice = isMeasured
        ? '`proxwarden doctor` names the command that enlarges them'
        : `\`proxwarden backup ${name}\` measures its size`;
      const text = `its data may not fit into its disks without ZFS compression on ${listed(doubtful.map(({ node }) => node))}: ${advice}`;
      return doubtful.length === 0 ? [] : [{ cluster, container: name, key: 'rootfs', text }];
    }),
  );
}
