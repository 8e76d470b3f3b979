/**
 * Lets a command notice the end of the CI job that started it. It has its own process group, so it survives the job,
 * and can finish the guest that it is moving.
 */

import type { Runtime } from '../../model/runtime.ts';
import { livenessOf, thisProcess } from './owner.ts';

/** The variable for the job's commands. A runner may kill this process, or only the shell of its step. */
export function jobVariable(): { readonly PROXWARDEN_JOB: string } {
  return { PROXWARDEN_JOB: `${process.pid} ${process.ppid}` };
}

/** False outside of a job, as under nohup or cron. */
export function hasJobEnded(env: Runtime['env']): boolean {
  return (env['PROXWARDEN_JOB']?.match(/\d+/g) ?? []).some(
    (pid) => livenessOf({ ...thisProcess(), pid: Number(pid), started: null, heartbeatAt: 0 }) === 'dead',
  );
}
