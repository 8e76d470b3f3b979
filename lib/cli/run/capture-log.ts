/** The output of a series of runs. */

import type { Invocation } from '../command.ts';
import type { ChangeLog } from './change-log.ts';

/** The heartbeat sends only the end of the log. */
const LOG_LINES = 500;

/** Captures all lines for the heartbeat, and prints those that are not repeats. */
export function captureLog(
  invocation: Invocation,
  log: string[],
  changes: ChangeLog | null,
  quiet: boolean,
): Invocation {
  const { io } = invocation;
  let hasResult = false;
  const keep = (text: string): void => {
    log.push(text);
    if (log.length > LOG_LINES) log.shift();
  };
  return {
    ...invocation,
    io: {
      workflow: io.workflow,
      isCiJob: io.isCiJob,
      tty: io.tty,
      ascii: io.ascii,
      json: io.json,
      verbose: io.verbose,
      shownCounts: changes === null ? undefined : quiet ? 'first' : 'to-threshold',
      get columns() {
        return io.columns;
      },
      out: (text) => {
        keep(text);
        // Every command prints a result, which also shows that the service is running.
        if ((changes?.isNew(text) ?? true) || !hasResult) io.out(text);
        hasResult = true;
      },
      err: (text) => {
        keep(text);
        if (changes?.isNew(text) ?? true) io.err(text);
      },
    },
  };
}
