/** Proves from its node's task log that a copy whose start was requested has never run. */

import { isEffectiveRestore, isTask } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { Lineage } from '../../model/copies/lineage.ts';
import { isSuccessStatus, tasksSinceRestore, type TaskListEntry } from './guest.ts';

/** A start that ends in one of these ways may have run the guest. */
const UNCLEAR_END = /unexpected status|unable to read|interrupt|time(?:d )?out|already running|^unknown$|^$/i;
/** Proxmox VE looks for a container's process after it has started it. Without `lxc-monitord`, that may be too early. */
const PROCESS_NOT_FOUND = /unable to get PID|failed to open pidfd|stopped during access/;
/** The node's clock may be ahead of the one that dated the line. */
const CLOCK_SLACK_MS = 60_000;

/** `tasks`: all that the node lists for the stopped guest. Undefined: it has run, or the log does not show that. */
export function neverRanFrom(line: Lineage | null, tasks: readonly TaskListEntry[]): GuestDetail['neverRan'] {
  // Such lines take over without a start.
  if (line?.phase !== 'live' || (line.stopped ?? line.was ?? line.adopted) !== undefined) return undefined;
  if (line.ran !== undefined) return undefined;
  const [origin] = tasks
    .filter((task) => isEffectiveRestore(task) || task.upid === line.tested)
    .toSorted((a, b) => b.startedAt - a.startedAt);
  // A rotation drops the oldest tasks first. A restore after the line is an operator's, and has brought other data.
  if (origin === undefined || origin.startedAt > line.at + CLOCK_SLACK_MS) return undefined;
  const later = tasksSinceRestore(tasks, line.tested)
    .filter(
      (task) =>
        task !== origin && !isTask(task, 'dump') && task.type !== 'vncproxy' && task.isRefused !== true,
    )
    .toSorted((a, b) => a.startedAt - b.startedAt);
  // A standby's test ends with a stop. Any other stop shows that the guest was running.
  if (origin.upid === line.tested && isTask(later[0], 'stop', 'shutdown')) later.shift();
  return later.every(isFailedStart) ? { failedStarts: later.length } : undefined;
}

/** Whether the task is a start that has certainly not run its guest. */
export function isFailedStart(task: TaskListEntry): boolean {
  const status = task.exitstatus ?? '';
  return (
    isTask(task, 'start') &&
    !isSuccessStatus(status) &&
    !UNCLEAR_END.test(status) &&
    !hasFailedAfterStart(status)
  );
}

/** Whether a start with this error may have left its container running. */
export function hasFailedAfterStart(error: string): boolean {
  return PROCESS_NOT_FOUND.test(error);
}
