/** Interprets a task's log, above all the line that explains its failure. Pure. */

import { plainText } from '../../util/text.ts';

/** The text of a line without its prefix; null: it is a Perl trace, or empty. */
function errorIn(line: string, prefix: string): string | null {
  const text = line.slice(prefix.length).trim();
  return text === '' || /\bcalled at \S+ line \d+/.test(text)
    ? null
    : text.replace(/ at \/\S+\.p[lm] line \d+\.?$/, '');
}

/**
 * The line that reports a task's failure, without its prefix: the `TASK ERROR:`, or the last `ERROR:` if that is
 * missing or only reads `job errors`. Null if there is none.
 */
export function failureLine(log: readonly string[]): string | null {
  const lastOf = (prefix: string): string | undefined =>
    log.flatMap((line) => (line.startsWith(prefix) ? (errorIn(line, prefix) ?? []) : [])).at(-1);
  const task = lastOf('TASK ERROR:');
  return task !== undefined && task !== 'job errors' ? task : (lastOf('ERROR:') ?? task ?? null);
}

/** Matches messages that report a failure without its cause. */
const UNINFORMATIVE =
  /failed: (?:exit code|got signal|received signal) \d+|^(?:exit code \d+|job errors|startup for container '\d+' failed)$/;

/** QEMU starts its messages with its name, and marks only those that are no errors. */
const QEMU_ERROR = /^(?:kvm|qemu[\w-]*): (?!(?:.*: )?(?:warning|info): )/;

const ERROR_WORDS =
  /\b(?:error|cannot|can't|could not|unable|denied|fail(?:ed|ure)?|not allowed|refused|no such|invalid|timed out|timeout|exceeded|read-only|not found|does not exist)\b/i;

/**
 * Matches messages of tar and vzdump that follow the cause, and harmless ones: a `mode failure` only means another
 * mode.
 */
const SECONDARY_ERRORS =
  /exiting with failure status|not recoverable|child returned status|file changed as we read it|socket ignored|file removed before|finished with errors|^mode failure - |^Failed at /i;

/**
 * If the decisive line only names a program and its exit code, returns that program's error: the first such line for
 * the guest that failed. Null: the decisive line gives the reason itself, or there is none.
 */
export function rootCauseLine(decisive: string, log: readonly string[]): string | null {
  const isQemu = /QEMU exited with code \d+$/.test(decisive);
  if (!isQemu && !UNINFORMATIVE.test(decisive)) return null;
  const begin = log.findLastIndex((line) => line.startsWith('INFO: Starting Backup of VM'));
  const lines = log
    .slice(begin + 1)
    .filter((line) => !/^(?:TASK ERROR|ERROR|WARN)/.test(line))
    .map((line) => line.replace(/^INFO:\s*/, '').trim());
  const ofQemu = isQemu ? lines.find((line) => QEMU_ERROR.test(line)) : undefined;
  return ofQemu ?? lines.find((line) => ERROR_WORDS.test(line) && !SECONDARY_ERRORS.test(line)) ?? null;
}

/** The last line of a hookscript that has refused. It is the owner's own text, so it may lack any word for an error. */
export function hookscriptOutput(decisive: string, log: readonly string[]): string | null {
  if (!/hookscript error .* failed: exit code \d+$/.test(decisive)) return null;
  const end = log.findIndex((line) => line.includes('hookscript error '));
  const last = log.slice(0, end < 0 ? undefined : end).findLast((line) => line.trim() !== '');
  return last === undefined ? null : plainText(last, 200);
}

/**
 * Whether the log of a container's successful restore shows that `tar` did not finish: it prints its totals last, and
 * Proxmox VE then merges the configs. A restore from a backup server logs no such line.
 */
export function isExtractionCutShort(log: readonly string[]): boolean {
  const has = (start: string): boolean => log.some((line) => line.startsWith(start));
  return has('extracting archive ') && has('merging backed-up ') && !has('Total bytes read:');
}

/**
 * How to remove the snapshot that a backup's error names; undefined: it names none. Once a container's config has lost
 * its entry, Proxmox VE never removes it, and every backup fails. The text for ZFS is unmeasured.
 */
export function leftoverSnapshotAdvice(error: string, node: string): string | undefined {
  const [, volume] =
    /lvcreate snapshot '([\w.+-]+\/snap_[\w.+-]+_vzdump)'.* already exists/.exec(error) ?? [];
  const [, dataset] = /cannot create snapshot '([\w.:/-]+@vzdump)': dataset already exists/.exec(error) ?? [];
  if (volume === undefined && dataset === undefined) return undefined;
  const command = volume === undefined ? `zfs destroy ${dataset}` : `lvremove ${volume}`;
  return `run \`${command}\` on ${node} to delete the snapshot of an interrupted backup`;
}

const CONTAINER_FREEZE =
  /^INFO: (?:create storage snapshot|suspend vm to make snapshot|suspending guest|starting final sync)/;

/** What a backup keeps frozen: a container's processes, or a VM's file systems. */
export type Freeze = 'container' | 'vm' | null;

/** The freeze after one more line of a backup's log. A VM is thawed before its backup is reported as started. */
export function freezeAfter(before: Freeze, line: string): Freeze {
  if (/^INFO: issuing .*'fs-freeze'/.test(line)) return 'vm';
  if (before === 'vm')
    return /^INFO: (?:started backup task|resuming VM|aborting backup| *\d+%)/.test(line) ? null : before;
  if (CONTAINER_FREEZE.test(line)) return 'container';
  return line.startsWith('INFO:') ? null : before;
}
