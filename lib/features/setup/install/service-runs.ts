/** Stops the runs of the installed service, and reads their environment. */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import type { Runtime } from '../../../model/runtime.ts';
import {
  installedDirs,
  SERVICE_DIRS,
  SERVICE_FILES,
  ENVIRONMENT_FILE,
} from '../../../system/service-paths.ts';
import type { Clock } from '../../../util/clock.ts';
import { FailedError, errnoOf } from '../../../util/errors.ts';
import { pollUntil } from '../../../util/poll.ts';
import { checkedShell } from './run.ts';
import { SERVICE_UNIT, TIMER_UNIT } from './systemd.ts';

/** A run starts up to 10 s after the full minute, and lasts 55 s. */
const LIMIT_MS = 90_000;

/** The variables that systemd gives the service, such as the token for `env:NAME`. */
export function serviceEnvironment(): Readonly<Record<string, string | undefined>> {
  return { ...parseEnv(readIfPossible(ENVIRONMENT_FILE)) };
}

/** Waits until no run uses this state directory, since cron has no command that stops one. false: one still does. */
export function awaitLastRun(state: string, clock: Clock, signal: AbortSignal): Promise<boolean> {
  return pollUntil(clock, signal, {
    what: 'the last run of the service to end',
    everyMs: 1000,
    limitMs: LIMIT_MS,
    read: () => !isRunning(state),
    isDone: Boolean,
  });
}

/** Runs `work` while the service that uses `state` is stopped. If it succeeds, a timer stays stopped for `install`. */
export async function whileStopped(
  state: string,
  runtime: Runtime,
  signal: AbortSignal,
  work: () => void,
): Promise<void> {
  if (installedDirs()?.state !== state) return work();
  const $ = checkedShell(runtime);
  const cron = join(SERVICE_DIRS.cron, SERVICE_FILES.cron[0]);
  if (existsSync(cron)) {
    // cron ignores a name with a dot.
    await $`mv ${cron} ${cron}.stopped`;
    try {
      if (!(await awaitLastRun(state, runtime.clock, signal)))
        throw new FailedError('a run of the service has not ended', { hint: 'run the command again' });
      return work();
    } finally {
      await $`mv ${cron}.stopped ${cron}`;
    }
  }
  try {
    await $`systemctl stop ${TIMER_UNIT} ${SERVICE_UNIT}`;
    return work();
  } catch (error) {
    await $`systemctl start ${TIMER_UNIT}`;
    throw error;
  }
}

/** Finds the shell that runs the line of the cron file. */
function isRunning(state: string): boolean {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => readIfPossible(`/proc/${pid}/cmdline`))
    .some((line) => line.includes("'check-and-failover'") && line.includes(`'--state' '${state}'`));
}

function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(errnoOf(error) ?? '')) return '';
    throw error;
  }
}
