/** Finds the backups that nothing prunes: those of deleted copies, and of jobs that keep all on a system disk. Pure. */

import { SYSTEM_STORAGE } from '../../../../decide/backups/archive-space.ts';
import { jobCommand } from '../../../../decide/backups/job-coverage.ts';
import { unprunedAdvice } from '../../../../decide/leftovers/unpruned-backups.ts';
import { sharesSpace } from '../../../../decide/space/account.ts';
import type { StorageView } from '../../../../model/cluster/storage.ts';
import { finding, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';
import { jobRetention } from './retention.ts';

export function checkDeletedCopies({ clusters }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name: cluster, facts }) =>
    (facts.unpruned ?? []).map((found) => {
      const { text, fix, commands } = unprunedAdvice(found);
      return finding(
        'backups-of-deleted-copy',
        { cluster, kind: 'container', name: found.container },
        text,
        fix,
        commands,
      );
    }),
  );
}

export function checkUnprunedJobs({ clusters }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name, view, facts: { jobs, storages } }) =>
    (jobs ?? []).flatMap((job) => {
      const { id, enabled, storage } = job;
      if (!enabled || storage === null || storages === null) return [];
      if (!isOnSystemDisk(storage, view?.storages ?? []) || jobRetention(job, storages) !== null) return [];
      // The token usually cannot see `local`.
      const isKnown = job.retention !== null || storages.some((each) => each.storage === storage);
      return finding(
        'backup-job-keeps-all',
        { cluster: name, kind: 'cluster', name },
        `the backup job ${id} has no retention, so it will fill the system disk with ${storage}${isKnown ? '' : ', unless that storage has one'}`,
        'to let its next run delete all but the last two archives of each guest, run:',
        [jobCommand({ id, isNew: false, params: { 'prune-backups': 'keep-last=2' } })],
      );
    }),
  );
}

function isOnSystemDisk(id: string, views: readonly StorageView[]): boolean {
  const systemOf = (node: string): StorageView | undefined =>
    views.find((each) => each.node === node && each.storage === SYSTEM_STORAGE);
  return (
    id === SYSTEM_STORAGE ||
    views.some((each) => each.storage === id && sharesSpace(each, systemOf(each.node)))
  );
}
