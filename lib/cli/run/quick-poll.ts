/**
 * Performs quick polls between the runs of one command (`--for 55s --every 10s`). While all is healthy, checking the
 * services is enough. A full run follows once a minute, and as soon as a check fails.
 */
import type { RunResult } from '../../act/check-and-failover.ts';
import { guestsIfAllHealthy } from '../../decide/health/next-poll.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import type { Runtime } from '../../model/runtime.ts';
import { allChecksPassQuickly } from '../../observe/checks/quick-poll.ts';
import { QUICK_POLL_WINDOW_MS, recordQuickPoll } from '../../state/last-poll.ts';
import type { RepeatSchedule, IterationResult } from './repeat.ts';

export class QuickPoller {
  readonly #pace: RepeatSchedule;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  readonly #folder: string;
  #last: { readonly at: number; readonly run: IterationResult; readonly guests: ProtectedGuest[] } | null =
    null;

  /** `folder`: the directory for files that are local to this host. */
  constructor(
    pace: RepeatSchedule,
    { runtime, signal, folder }: { runtime: Runtime; signal: AbortSignal; folder: string },
  ) {
    this.#pace = pace;
    this.#folder = folder;
    this.#runtime = runtime;
    this.#signal = signal;
  }

  /** The result of the last run if it is still valid; null if a full run is needed. */
  async pollIfHealthy(): Promise<IterationResult | null> {
    const { clock } = this.#runtime;
    const startedAt = clock.now();
    if (this.#last === null || startedAt + this.#pace.everyMs > this.#last.at + QUICK_POLL_WINDOW_MS)
      return null;
    if (!(await allChecksPassQuickly(this.#last.guests, this.#runtime, this.#signal))) return null;
    recordQuickPoll(this.#folder, startedAt);
    return this.#last.run;
  }

  /** Records a full run that started at `at`. */
  recordFullRun(at: number, run: IterationResult, inventory: Inventory, result: RunResult): void {
    const isQuiet = result.outcomes.length + result.findings.length + result.problems.length === 0;
    const guests = isQuiet ? guestsIfAllHealthy(inventory, result) : null;
    this.#last = guests === null ? null : { at, run, guests };
  }
}
