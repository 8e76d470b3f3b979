/** The nodes' pvescheduler, which starts the backup jobs. Its rules are from Proxmox's source. */

import { MINUTE_MS } from '../../util/units.ts';
import { Caller } from '../api/access/auth.ts';
import { backupJobs, coveredBy } from '../api/storage/backup-jobs.ts';
import { vzdumpJobs, vzdumpMode } from '../api/storage/vzdump.ts';
import type { BackupJobSpec } from '../spec.ts';
import type { Task } from '../tasks.ts';
import type { World } from '../world.ts';
import { isScheduled, localTime } from './calendar.ts';

/** How long after the full minute a job starts. Measured on 9.2: 1 to 15 s. */
const DELAY_MS = 3_000;

/** Starts the jobs at their times from now on. */
export function runScheduler(world: World): void {
  const { core, nodes, tasks, spec } = world;
  /** By node and job. A job that becomes due while it runs starts in the first minute after its end. */
  const due = new Set<string>();
  const lastRuns = new Map<string, Task>();
  const startDueJobs = (time: Date): void => {
    for (const job of backupJobs(world)) {
      const isNow = isScheduled(job.schedule, time);
      for (const { name, api } of nodes.all()) {
        const key = `${name}/${job.id}`;
        if (isNow) due.add(key);
        // A node does not make up for the runs that it missed while it was off.
        if (!api || job.enabled === false || (job.node ?? name) !== name) due.delete(key);
        const last = lastRuns.get(key);
        if ((last !== undefined && tasks.isRunning(last)) || !due.delete(key)) continue;
        const task = startJob(world, job, name);
        if (task !== null) lastRuns.set(key, task);
      }
    }
  };
  const waitAfter = (time: number): void => {
    const at = (Math.floor(time / MINUTE_MS) + 1) * MINUTE_MS + DELAY_MS;
    core.after(-core.since(at), () => {
      startDueJobs(localTime(at, spec.zone));
      waitAfter(Math.max(at, core.now()));
    });
  };
  waitAfter(core.now());
}

/** Returns null if the job lists no guest of this node. A listed guest that does not exist fails on every node. */
function startJob(world: World, job: BackupJobSpec, node: string): Task | null {
  const { cfs, tasks } = world;
  const vmids = [
    ...coveredBy(world, job).flatMap((guest) => (guest.node === node ? [guest.vmid] : [])),
    ...(job.vmids ?? []).filter((vmid) => cfs.find(vmid) === null),
  ];
  if (vmids.length === 0 && job.vmids !== undefined) return null;
  const { storage, options = {} } = job;
  const mode = vzdumpMode(options['mode']);
  const root = new Caller({ id: 'root@pam', privileges: { '/': ['*'] } });
  return tasks.spawn(node, 'vzdump', vmids.length === 1 ? String(vmids[0]) : '', root.id, (worker) =>
    vzdumpJobs(world).run(worker, node, root, {
      vmids,
      storage,
      mode,
      compress: options['compress'] ?? 'zstd',
      notesTemplate: options['notes-template'],
      protected: options['protected'] === '1',
      remove: options['remove'] !== '0',
      retention: job.prune,
      byMetadata: options['pbs-change-detection-mode'] === 'metadata',
      isScheduled: true,
      lockwait: Number(options['lockwait'] ?? 180),
      bwlimit: Number(options['bwlimit'] ?? 0),
      commandLine: `${job.vmids?.join(' ') ?? '--all 1'} --storage ${storage} --mode ${mode} --quiet 1`,
    }),
  );
}
