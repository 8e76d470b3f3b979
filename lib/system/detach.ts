/** Runs an operation in a detached process. */

import { spawn } from 'node:child_process';
import { fstatSync } from 'node:fs';
import type { Runtime } from '../model/runtime.ts';

const STDERR = 2;
/** Otherwise V8 may size its heap by the machine's memory, and keep hundreds of megabytes of garbage. */
const HEAP_FLAGS = ['--max-old-space-size=768', '--max-semi-space-size=16'];

/**
 * Starts this program again in a process that outlives the current one. It has its own session, so it survives when the
 * current process group is killed (by a terminal, `timeout`, or the clean-up of cron or CI). systemd kills whole
 * control groups, so the unit must set KillMode=process.
 */
export function detachProcess(args: readonly string[], env: Runtime['env']): Promise<void> {
  const log = isLog(STDERR, env) ? STDERR : 'ignore';
  const words = [...HEAP_FLAGS, ...process.execArgv, process.argv[1] ?? '', ...args];
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, words, {
      detached: true,
      stdio: ['ignore', log, log],
      // A GitHub runner finds the processes to end after a job by this variable (actions/runner#598).
      env: { ...env, RUNNER_TRACKING_ID: '' },
    });
    child.once('error', reject);
    child.once('spawn', () => {
      child.unref();
      resolve();
    });
  });
}

/**
 * Whether the descriptor is systemd's journal or a file, to which the new process can keep writing. A pipe is not
 * passed on: its reader (cron, a CI job) would wait for the whole operation.
 */
function isLog(descriptor: number, env: Runtime['env']): boolean {
  const stat = fstatSync(descriptor, { bigint: true });
  return stat.isFile() || env['JOURNAL_STREAM'] === `${stat.dev}:${stat.ino}`;
}
