/** Finds the containers whose scheduled backups lack ACLs and file capabilities. Pure. */

import { writesToBackupStorage } from '../../../../decide/backups/job-coverage.ts';
import { backupMode } from '../../../../decide/backups/vzdump-mode.ts';
import { storageOf } from '../../../../model/cluster/volid.ts';
import { finding, protectedGuests, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';

export function checkLostAcls(context: DoctorContext): DoctorFinding[] {
  return protectedGuests(context).flatMap(({ guest, at, detail }) => {
    if (at === null || detail === null || detail.config.vm !== undefined) return [];
    const { jobs, storages, tmpdirs } = context.facts.clusters[at.cluster] ?? {};
    const tmpdir = tmpdirs?.[at.node];
    const types = new Map(storages?.map(({ storage, type }) => [storage, type]));
    const volumes = detail.config.mounts
      .filter(({ kind, backup }) => kind === 'volume' && backup)
      .map(({ key, source }) => ({ key, storage: storageOf(source) }));
    const lossy = jobs
      ?.filter(
        (job) => job.enabled && job.guests.includes(at.vmid) && writesToBackupStorage(job, guest, at.cluster),
      )
      .find(({ mode, storage }) => {
        const requested = mode === 'stop' || mode === 'suspend' ? mode : 'auto';
        return backupMode({ requested, running: true, volumes, types, target: storage ?? '', tmpdir }).warn;
      });
    if (lossy === undefined) return [];
    return finding(
      'backup-loses-acls',
      { cluster: guest.cluster, kind: 'container', name: guest.name },
      `backups to ${lossy.storage ?? ''} (NFS) use suspend mode, which loses ACLs and file capabilities unless tmpdir is set`,
      'in /etc/vzdump.conf on each node, set tmpdir to a local directory with enough space for the largest container',
    );
  });
}
