/**
 * Watches the storages that a restore writes to, and stops the restore before one is full. Proxmox VE does not: a full
 * thin pool makes the file systems of its other guests read-only, and shows nothing of it once the failed restore has
 * removed its disks.
 */

import { guestForTarget } from '../../decide/copies/clusters-and-vmids.ts';
import { accountOf, freeBytes, stopLevel } from '../../decide/space/account.ts';
import { isTask } from '../../model/cluster/guest-kind.ts';
import type { StorageStatus } from '../../model/cluster/storage.ts';
import { taskName, type TaskRecord } from '../../model/operation.ts';
import { forNode, shellStep } from '../../model/steps/steps.ts';
import type { PveApi } from '../../pve/api.ts';
import { WithheldError } from '../../pve/http/failure.ts';
import { advice } from '../../util/advice.ts';
import { messageOf, PveError, rethrowUnlessExpected, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { formatSize } from '../../util/units.ts';
import type { OperationContext } from './steps.ts';
import { stopTask } from './stop-task.ts';

/** The next read comes before even a very fast restore could reach the stop level. */
const FASTEST_BYTES_PER_MS = (5 * 1024 ** 3) / 1000;
const POLL_MIN_MS = 100;
const POLL_MAX_MS = 10_000;
const RETRY_MS = 1_000;
/** A stop must come this many reads before the storage is full, since each result may be as old as its read took. */
const READS_AHEAD = 3;
/** A storage whose status is unreadable for this long is reported. */
const UNREADABLE_REPORT_MS = 10_000;
/** LVM reports a pool's usage in increments of this fraction. */
const PRECISION = 0.0001;
/** The errors with which mkfs, tar, vma and the backup client fail to write to a full thin pool. */
const WRITE_FAILED =
  /(?:mkfs\S*|Cannot write|blk_\w+ \S+ failed|restore failed|extracting).*: Input\/output error/;

/** The restore has ended for good, whatever other reads have failed meanwhile. */
export class StoppedForSpaceError extends PveError {}

interface Restore {
  readonly api: PveApi;
  readonly cluster: string;
  readonly task: TaskRecord;
  readonly upid: string;
  readonly writesTo: readonly string[] | undefined;
}

/** Returns the result of `ended`, the wait for a task. If the task is a restore, its storages are watched meanwhile. */
export async function withFreeSpaceWatch<T>(
  context: OperationContext,
  restore: Restore,
  ended: Promise<T>,
): Promise<T> {
  if (!isTask(restore.task, 'restore')) return ended;
  const target = { cluster: restore.cluster, node: restore.task.node };
  const { restoreStorage, mountStorage } = guestForTarget(context.guest, target).failover;
  const over = new AbortController();
  const signal = AbortSignal.any([over.signal, ...(context.signal === undefined ? [] : [context.signal])]);
  const watches = [...new Set(restore.writesTo ?? [restoreStorage, ...Object.values(mountStorage)])].map(
    (storage) => new FreeSpaceWatch(context, restore, storage),
  );
  try {
    const [result] = await Promise.all([
      ended.finally(() => over.abort()),
      ...watches.map((watch) => watch.run(signal)),
    ]);
    return result;
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    if (error.outcome === 'refused') await Promise.all(watches.map((watch) => watch.checkLog()));
    const watch = watches.find(({ stoppedFor }) => stoppedFor !== null);
    if (watch === undefined) throw error;
    restore.task.stoppedFor = watch.storage;
    throw new StoppedForSpaceError(`the ${taskName(restore.task)} was stopped because ${watch.stoppedFor}`, {
      outcome: error.outcome,
      hint: `free space on ${watch.place()}`,
      cause: error,
    });
  }
}

class FreeSpaceWatch {
  /** Why the restore was asked to stop; null: it was not. */
  stoppedFor: string | null = null;
  readonly storage: string;
  readonly #context: OperationContext;
  readonly #restore: Restore;
  readonly #reported = new Set<'unread' | 'unstoppable' | 'full'>();
  #last: (StorageStatus & { readonly at: number }) | null = null;

  constructor(context: OperationContext, restore: Restore, storage: string) {
    this.#context = context;
    this.#restore = restore;
    this.storage = storage;
  }

  /** Polls the storage until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#context.runtime;
    const { api, task } = this.#restore;
    let readAt = clock.now();
    try {
      while (this.#last?.type !== 'lvm') {
        let pauseMs = RETRY_MS;
        try {
          const sentAt = clock.now();
          pauseMs = await this.#judge(await api.storageStatus(task.node, this.storage, { signal }), sentAt);
          readAt = clock.now() + pauseMs;
        } catch (error) {
          rethrowUnlessRequestFailed(error, signal);
          // If the node is unreachable, the wait for the task reports that.
          if (
            (error.outcome === 'refused' || error.status === 500 || error instanceof WithheldError) &&
            clock.now() - readAt >= UNREADABLE_REPORT_MS
          )
            this.#report(
              'unread',
              `cannot monitor the free space of ${this.place()}, so the restore may fill it: ${error.message}`,
            );
        }
        await clock.sleep(pauseMs, signal);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** Alerts if the log of the failed restore shows a full thin pool that no poll has seen. */
  async checkLog(): Promise<void> {
    const { signal } = this.#context;
    const { api, upid } = this.#restore;
    if (this.#reported.has('full') || (this.#last !== null && this.#last.type !== 'lvmthin')) return;
    try {
      const log = await api.taskLog(upid, { signal });
      if (log.some((line) => WRITE_FAILED.test(line))) this.#alert('probably filled up');
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      this.#report('unread', `cannot determine whether ${this.place()} filled up: ${error.message}`);
    }
  }

  /** Acts on a status, and returns the time until the next read. */
  async #judge(status: StorageStatus | null, sentAt: number): Promise<number> {
    if (status === null) return RETRY_MS;
    const before = this.#last;
    const at = this.#context.runtime.clock.now();
    this.#last = { ...status, at };
    if (status.type === 'lvm') return 0;
    const free = freeBytes(status);
    const isFull = free <= status.total * PRECISION;
    const bytesPerMs = before === null ? 0 : (freeBytes(before) - free) / Math.max(at - before.at, 1);
    const need = this.#context.op.action?.takes?.needs?.[this.storage];
    const isReplacement = need?.bytes === 0 && need.node === this.#restore.task.node;
    const level = stopLevel(accountOf(status), isReplacement ? need.usedBefore : 0);
    const margin = free - Math.max(level, READS_AHEAD * (at - sentAt) * bytesPerMs);
    if (isFull) this.#alert('filled up');
    // A restore whose disks were reserved at its start takes no more space.
    if (isFull || (margin < 0 && before !== null && free < freeBytes(before))) await this.#stop(free);
    return Math.min(Math.max(margin / FASTEST_BYTES_PER_MS, POLL_MIN_MS), POLL_MAX_MS);
  }

  /** Stops the task. That is idempotent, so a failed request is repeated after the next read. */
  async #stop(free: number): Promise<void> {
    const context = this.#context;
    this.stoppedFor ??= `${this.storage} had only ${formatSize(free)} free, and a full storage damages its other guests`;
    try {
      await stopTask(context, this.#restore.api, this.#restore);
    } catch (error) {
      rethrowUnlessExpected(error, context.signal);
      this.#report(
        'unstoppable',
        `${this.place()} is almost full, and the restore is still running: ${messageOf(error)}`,
      );
    }
  }

  #alert(what: string): void {
    const { op, reporter } = this.#context;
    if (this.#reported.has('full')) return;
    this.#reported.add('full');
    const title = `${this.place()} ${what}`;
    const next = advice`on ${this.#restore.task.node}, run ${forNode(this.#restore.task.node, shellStep(`journalctl -k -g 'I/O error|read-only'`, 'none'))}, free some space, and restart the affected guests`;
    reporter.report({
      kind: 'note',
      level: 'warn',
      container: op.container,
      title,
      urgent: true,
      text: `${title} during a restore. Its other guests may have read-only file systems, even if they show as running`,
      next,
    });
  }

  #report(subject: 'unread' | 'unstoppable', text: string): void {
    const { op, reporter } = this.#context;
    if (this.#reported.has(subject)) return;
    this.#reported.add(subject);
    reporter.report({ kind: 'note', level: 'warn', container: op.container, text });
  }

  place(): string {
    return `${this.storage} on ${this.#restore.task.node}`;
  }
}
