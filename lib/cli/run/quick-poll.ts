/**
 * Performs quick polls between the runs of one command (`--for 55s --every 10s`). While all is healthy, checking the
 * services and the old copies is enough. A full run follows once a minute, and as soon as either changes.
 */

import type { RunResult } from '../../act/check-and-failover.ts';
import { guestsWithOldCopies, staysStopped } from '../../decide/copies/old-copies.ts';
import { guestsIfAllHealthy } from '../../decide/health/next-poll.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import { allStayStopped, allChecksPassQuickly } from '../../observe/checks/quick-poll.ts';
import { openCheckSchedule } from '../../observe/checks/schedule.ts';
import { QUICK_POLL_WINDOW_MS, recordQuickPoll } from '../../state/last-poll.ts';
import type { Invocation } from '../command.ts';
import { connectClusters } from '../connect.ts';
import type { RepeatSchedule, IterationResult } from './repeat.ts';

interface FullRun {
  readonly at: number;
  readonly run: IterationResult;
  readonly inventory: Inventory;
  readonly state: RunResult['state'];
  readonly guests: readonly ProtectedGuest[];
  readonly oldCopies: readonly Copy[];
}

export class QuickPoller {
  readonly #pace: RepeatSchedule;
  readonly #invocation: Invocation;
  readonly #folder: string;
  #last: FullRun | null = null;

  /** `folder`: the directory for files that are local to this host. */
  constructor(pace: RepeatSchedule, invocation: Invocation, folder: string) {
    this.#pace = pace;
    this.#invocation = invocation;
    this.#folder = folder;
  }

  /** The result of the last run if it is still valid; null if a full run is needed. */
  async pollIfHealthy(): Promise<IterationResult | null> {
    const { runtime, signal } = this.#invocation;
    const startedAt = runtime.clock.now();
    const last = this.#last;
    if (last === null || startedAt + this.#pace.everyMs > last.at + QUICK_POLL_WINDOW_MS) return null;
    const schedule = openCheckSchedule(this.#folder, last, { now: startedAt, everyMs: this.#pace.everyMs });
    if (!(await allChecksPassQuickly(last.guests, runtime, signal, schedule))) return null;
    if (!(await this.#oldCopiesStayStopped(last))) return null;
    recordQuickPoll(this.#folder, startedAt);
    return last.run;
  }

  /** Records a full run that started at `at`. */
  recordFullRun(at: number, run: IterationResult, inventory: Inventory, result: RunResult): void {
    this.#last = null;
    const isQuiet = result.outcomes.length + result.findings.length + result.problems.length === 0;
    const guests = isQuiet ? guestsIfAllHealthy(inventory, result) : null;
    if (guests === null) return;
    const oldCopies = guestsWithOldCopies({ ...result, inventory }).flatMap(({ old }) => old);
    if (oldCopies.every((copy) => staysStopped(detailOfCopy(result.observation, copy))))
      this.#last = { at, run, inventory, state: result.state, guests, oldCopies };
  }

  /** No check reveals that an old copy was started, because either copy passes it. */
  async #oldCopiesStayStopped({ inventory, oldCopies }: FullRun): Promise<boolean> {
    if (oldCopies.length === 0) return true;
    const apis = await connectClusters(inventory, this.#invocation, { lenient: true });
    try {
      return await allStayStopped(oldCopies, apis, this.#invocation.signal);
    } finally {
      await Promise.all([...apis.values()].map((api) => api.close()));
    }
  }
}
