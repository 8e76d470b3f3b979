/** The hook script in a node's /etc/vzdump.conf, which also runs in ProxWarden's backups. Pure. */

import { configText } from '../../util/text.ts';

const FAILURE = /^ERROR: Backup (?:of VM \d+|job) failed - /;
/** vzdump reaches these phases only after it has completed the archive, its notes and its protection. */
const LATE_PHASE = /^command '.* (?:backup-end \w+ \d+|job-end)' failed: exit code \d+$/;

export function hookText(node: string, script: string): string {
  return `the hook script ${configText(script)} runs in every backup on ${node}, so a move keeps its guest stopped until that script ends`;
}

/** Whether the log of a failed vzdump shows that the archive is complete, and only the hook script has failed. */
export function hasOnlyHookFailed(log: readonly string[]): boolean {
  const failures = log.filter((line) => FAILURE.test(line));
  return failures.length > 0 && failures.every((line) => LATE_PHASE.test(line.replace(FAILURE, '')));
}
