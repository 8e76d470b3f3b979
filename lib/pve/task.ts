/** Waits for a task, and reads its log. */

import { guestLabel, type GuestKind } from '../model/cluster/guest-kind.ts';
import { abortReason, type Clock } from '../util/clock.ts';
import { PveError, rethrowUnlessRequestFailed } from '../util/errors.ts';
import { formatDuration } from '../util/units.ts';
import { waitingFor } from '../util/waits.ts';
import type { PveApi, TaskStatus } from './api.ts';
import { explainPveError } from './http/error-explanations.ts';
import { isUnknownNode } from './http/failure.ts';
import { missingPrivilegeText } from './http/messages.ts';
import { isSuccessStatus } from './replies/guest.ts';
import { hookscriptOutput, rootCauseLine, failureLine, leftoverSnapshotAdvice } from './replies/task-log.ts';
import { parseUpid } from './replies/upid.ts';

/**
 * The end of a task is noticed late by at most this share of its duration, so a two-second restore doesn't take ten,
 * and a long one isn't polled constantly.
 */
const POLL_SHARE = 0.03;
const POLL_MIN_MS = 100;
const POLL_MAX_MS = 5000;
/** How often the log is read while the task runs, which is only for display. */
const LOG_INTERVAL_MS = 1000;
/**
 * A task survives a brief API outage of its node (membership changes block the API for 8 s, a restart of its daemons a
 * little longer). The wait ends only after this long without a response, and at least three failed polls.
 */
const MAX_UNRESPONSIVE_MS = 60_000;
const MIN_FAILED_POLLS = 3;
/**
 * A finished task shows as running while the API worker that started it is blocked. So its result counts once it has
 * been the last line of its log for this long.
 */
const UNREAPED_MS = 10_000;
const RESULT_LINE = /^TASK (?:ERROR: |(?=OK$|WARNINGS: \d+$))(.+)/;
/** Lines kept to explain a failure. */
const LOG_TAIL = 100;

export interface TaskWait {
  /** Gets the path of the file that a vzdump has left on its node, because its worker or that node has failed. */
  readonly onIncompleteArchive?: (path: string) => void;
  readonly clock: Clock;
  /** The wait ends after this many milliseconds; the task itself continues. */
  readonly limitMs: number;
  /** When the task last showed progress, epoch ms. If given, the limit counts from then. */
  readonly progressAt?: (() => number) | undefined;
  /** The inventory key that sets the limit, for the error. */
  readonly limitKey?: string;
  /** The kind of guest, for messages. The UPID of a vzdump or an HA task does not show it. */
  readonly guest?: GuestKind | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called while polls of the task fail. If it returns true (the node is known to be down), the wait ends. */
  readonly isDown?: (() => Promise<boolean>) | undefined;
  /** Awaited after each poll that has read the status and the log of the running task. */
  readonly whileRunning?: (() => Promise<void>) | undefined;
  /** New lines of its log, in order, each once. */
  readonly onLog?: ((lines: readonly string[]) => void) | undefined;
  /** Called after each poll. `line`: the newest log line. `silent`: why there was no response. */
  readonly onProgress?:
    | ((progress: { elapsedMs: number; line: string | null; silent: string | null }) => void)
    | undefined;
}

/** The task has ended without success. If its worker was killed, what it has done is `unknown`. */
export class TaskEndedError extends PveError {}

export interface TaskResult {
  /** `OK` or `WARNINGS: n`. */
  readonly exitstatus: string;
}

/**
 * Waits until a task has succeeded.
 * @throws PveError `refused` if it failed, with the log line that explains why; `unknown` if its result could not be
 * determined (the worker died, the node stopped responding, the limit was reached) or `signal` aborted
 */
export function waitForTask(
  api: Pick<PveApi, 'taskStatus' | 'taskLog'>,
  upid: string,
  wait: TaskWait,
): Promise<TaskResult> {
  return waitingFor(`${taskName(upid, wait.guest)} to finish`, followTask(api, upid, wait));
}

async function followTask(
  api: Pick<PveApi, 'taskStatus' | 'taskLog'>,
  upid: string,
  wait: TaskWait,
): Promise<TaskResult> {
  const { clock, signal, limitMs, isDown, onLog, onProgress } = wait;
  const name = taskName(upid, wait.guest);
  const startedAt = clock.now();
  const log: string[] = [];
  let read = 0;
  let answeredAt = startedAt;
  let failedPolls = 0;
  let logAt = -Infinity;
  let grownAt = startedAt;
  let logError: string | null = null;
  let archive: string | undefined;

  const onWorkerDied = (): void => (archive === undefined ? undefined : wait.onIncompleteArchive?.(archive));

  async function fetchLog(): Promise<void> {
    const lines = await api.taskLog(upid, { start: read, ...(signal === undefined ? {} : { signal }) });
    if (lines.length === 0) return;
    grownAt = clock.now();
    read += lines.length;
    archive = incompleteArchiveIn(lines) ?? archive;
    log.push(...lines);
    log.splice(0, log.length - LOG_TAIL);
    onLog?.(lines);
  }

  for (;;) {
    let silent: string | null = null;
    let end: string | null = null;
    try {
      const status: TaskStatus = await api.taskStatus(upid, signal === undefined ? {} : { signal });
      answeredAt = clock.now();
      failedPolls = 0;
      // The log is read after the status: a task that has ended has written all of it.
      if (!status.running || clock.now() - logAt >= LOG_INTERVAL_MS) {
        logAt = clock.now();
        logError = null;
        await fetchLog().catch((error: unknown) => {
          rethrowUnlessRequestFailed(error, signal);
          logError = error.message;
        });
      }
      silent = logError;
      if (!status.running) end = status.exitstatus ?? '';
      else if (logError === null && logAt - grownAt >= UNREAPED_MS)
        end = RESULT_LINE.exec(log.at(-1) ?? '')?.[1] ?? null;
    } catch (error) {
      if (signal?.aborted === true) throw interrupted(name, signal);
      if (!isTransient(error)) throw unreadableStateError(name, error);
      silent = error.message;
      failedPolls++;
      if ((await isDown?.()) === true) {
        onWorkerDied();
        throw unknownEnd(`${name} was interrupted because its node is offline (${error.message})`, error);
      }
      const silentMs = clock.now() - answeredAt;
      if (silentMs >= MAX_UNRESPONSIVE_MS && failedPolls >= MIN_FAILED_POLLS)
        throw unknownEnd(
          `${name}: no response from its node for ${Math.round(silentMs / 1000)} s (${error.message})`,
          error,
        );
    }
    if (end !== null) return resultOrThrow(name, upid, end, log, onWorkerDied);
    const elapsedMs = clock.now() - startedAt;
    onProgress?.({ elapsedMs, line: log.at(-1) ?? null, silent });
    if (silent === null) await wait.whileRunning?.();
    const leftMs = limitMs - (clock.now() - Math.max(startedAt, wait.progressAt?.() ?? 0));
    if (leftMs <= 0)
      throw unknownEnd(
        `${name} did not finish within ${formatDuration(limitMs)}${wait.limitKey === undefined ? '' : ` (${wait.limitKey})`} and may still be running`,
      );
    const pauseMs = Math.min(Math.max(elapsedMs * POLL_SHARE, POLL_MIN_MS), POLL_MAX_MS, leftMs);
    try {
      await clock.sleep(pauseMs, signal);
    } catch (error) {
      throw signal?.aborted === true ? interrupted(name, signal) : error;
    }
  }
}

/** Whether this poll learned nothing about the task, and a later one may succeed. */
function isTransient(error: unknown): error is PveError {
  return (
    error instanceof PveError &&
    (error.outcome !== 'refused' || (error.status === 500 && !isUnknownNode(error)))
  );
}

/**
 * What a vzdump leaves if its worker cannot clean up; undefined: these lines name no archive file. Until its end, the file
 * has the extension `.dat` (Proxmox's source), so it is neither listed nor pruned.
 */
function incompleteArchiveIn(lines: readonly string[]): string | undefined {
  const [stem] = lines.flatMap(
    (line) => /^INFO: creating vzdump archive '([^']+)\.\w+'/.exec(line)?.[1] ?? [],
  );
  return stem === undefined ? undefined : `${stem}.dat`;
}

/** `onWorkerDied`: called before the error for that is thrown. */
function resultOrThrow(
  name: string,
  upid: string,
  exitstatus: string,
  log: readonly string[],
  onWorkerDied: () => void,
): TaskResult {
  if (isSuccessStatus(exitstatus)) return { exitstatus };
  const line = failureLine(log);
  const { user = '', node = 'its node' } = parseUpid(upid) ?? {};
  if (exitstatus === 'unexpected status' || exitstatus === '') {
    onWorkerDied();
    throw new TaskEndedError(
      `${name} ended without a result (unexpected status): ${
        line === null
          ? `its worker crashed or was killed${lastOf(log)}`
          : explainFailure(name, line, log, user)
      }`,
      { outcome: 'unknown' },
    );
  }
  throw new TaskEndedError(`${name} failed: ${explainFailure(name, line ?? exitstatus, log, user)}`, {
    outcome: 'refused',
    hint: leftoverSnapshotAdvice(line ?? exitstatus, node),
  });
}

function lastOf(log: readonly string[]): string {
  const last = log.at(-1);
  return last === undefined ? '' : ` (last log line: ${last})`;
}

/**
 * Explains the decisive line. For the most frequent failures, the cause is in the middle of the log, not in the line
 * that reports the failure.
 */
function explainFailure(name: string, line: string, log: readonly string[], user: string): string {
  const lacking = missingPrivilegeText(line, user);
  if (lacking !== null) return `${line}: ${lacking}`;
  const short = shortened(line);
  const full = log.find((each) => each.includes('inserting chunk on store'));
  if (full !== undefined) return explainPveError(full, name);
  if (log.some((each) => each.includes('No space left on device')))
    return `${short} (no space left on device)`;
  if (log.some((each) => /premature end|Unexpected EOF in archive/.test(each)))
    return `the archive is truncated or damaged (${short}); choose another backup`;
  const output = hookscriptOutput(line, log);
  if (output !== null) return `${short} (last output: ${output})`;
  return explainPveError(rootCauseLine(line, log) ?? short, name);
}

/** PVE quotes whole pipelines; the beginning is enough for a message. */
function shortened(line: string): string {
  return line.replace(/command '(.{40})[^]{40,}?' failed:/, "command '$1…' failed:");
}

/**
 * The volid of the archive that a vzdump wrote, from its log; null when the log names none. A file storage names the
 * file; a Proxmox Backup Server and (from 9.0 on; its source) other backup providers name the volume in their own way.
 * It has to be at the beginning of a line, since the log also has names of the guest's files.
 */
export function createdArchive(log: readonly string[], storage: string): string | null {
  for (const line of log.toReversed()) {
    const [, maker, archive] = /^(?:INFO: )?creating (.{1,200}?) archive '([^']+)'/.exec(line) ?? [];
    if (archive === undefined) continue;
    return `${storage}:backup/${maker === 'vzdump' ? archive.slice(archive.lastIndexOf('/') + 1) : archive}`;
  }
  return null;
}

/** `vzdump of CT 101 on pve1`, or `of guest 101` if the kind is unknown. */
function taskName(upid: string, guest: GuestKind | undefined): string {
  const parsed = parseUpid(upid);
  if (parsed === null) return `task ${upid}`;
  const { type, id, node } = parsed;
  if (!/^\d+$/.test(id)) return `${type} on ${node}`;
  const kind = guest ?? (type.startsWith('qm') ? 'qemu' : /^vz(?!dump)/.test(type) ? 'lxc' : null);
  return `${type} of ${kind === null ? `guest ${id}` : guestLabel({ vmid: Number(id), type: kind })} on ${node}`;
}

/**
 * The error when the node refuses to report the task's result: it no longer knows the task, or the token may not see
 * it.
 */
function unreadableStateError(name: string, error: unknown): unknown {
  return error instanceof PveError
    ? unknownEnd(`cannot read the status of ${name}: ${error.message}`, error)
    : error;
}

function interrupted(name: string, signal: AbortSignal | undefined): PveError {
  return unknownEnd(
    `stopped waiting for ${name} (${abortReason(signal).message}); the task may still be running`,
  );
}

function unknownEnd(message: string, cause?: unknown): PveError {
  return new PveError(message, { outcome: 'unknown', cause });
}
