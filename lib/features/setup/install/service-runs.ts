/** What `uninstall` needs to know about the runs of the installed service. */

import { readdirSync, readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { ENVIRONMENT_FILE } from '../../../system/service-paths.ts';
import type { Clock } from '../../../util/clock.ts';
import { errnoOf } from '../../../util/errors.ts';
import { pollUntil } from '../../../util/poll.ts';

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
