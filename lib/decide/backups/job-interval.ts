/** Classifies backup jobs by how often they run. Pure. */

import type { BackupJob } from '../../model/cluster/storage.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { longestScheduleGap } from './schedule.ts';

const FREQUENT_MS = 15 * MINUTE_MS;

/** The longest time between two runs; Infinity: the job has no schedule that can be parsed. */
export function jobIntervalMs({ schedule }: BackupJob): number {
  return (schedule === null ? null : longestScheduleGap(schedule)) ?? Infinity;
}

export function isFrequentJob(job: BackupJob): boolean {
  return jobIntervalMs(job) <= FREQUENT_MS;
}
