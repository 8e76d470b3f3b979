/** The runs of one process. They may overlap, but only one at a time decides and acts. */

import type { Clock } from '../../util/clock.ts';
import { EXIT, ProxwardenError, type ExitCode } from '../../util/errors.ts';

/** More would only add to the load of whatever makes them slow. */
const MAX_INTERIM_POLLS = 4;

/** What a run must know about the others of its process. */
export interface SeriesRun {
  /** An earlier run had not ended when this one started. */
  readonly overlaps: boolean;
  /** The housekeeping tasks that are in progress in any run. */
  readonly busyTasks: Set<string>;
  /** Called when only the alerts and the housekeeping are left. The next run may then start. */
  readonly markActed: () => void;
  /** A later run has acted, so this one's observation is outdated. */
  readonly isOvertaken: () => boolean;
  /** Runs `work` beside this run and the later ones, unless it is running already. False: a single run starts nothing. */
  readonly background: (name: string, work: BackgroundWork) => boolean;
}

/** Its signal aborts at the end of the series. */
type BackgroundWork = (signal: AbortSignal) => Promise<void>;

export interface IterationResult {
  readonly code: ExitCode;
  /** The delay (ms) after which another run can count new failures; undefined: keep to the schedule. */
  readonly soonMs?: number | undefined;
  /** Whether something has happened that the next run should act on at once. */
  readonly hasNews?: (() => boolean) | undefined;
}

export interface SeriesDeps {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Receives the errors after which the series continues. */
  readonly failed: (error: ProxwardenError) => void;
  /** Counts failures beside a slow run. */
  readonly interimPoll?: BackgroundWork;
}

export function singleRun(): SeriesRun {
  return {
    overlaps: false,
    busyTasks: new Set(),
    markActed: () => undefined,
    isOvertaken: () => false,
    background: () => false,
  };
}

/** Most severe first. `locked` comes last, because it says nothing about the guests. */
const EXIT_CODE_PRIORITY: readonly ExitCode[] = [
  EXIT.failed,
  EXIT.usage,
  EXIT.blocked,
  EXIT.inconclusive,
  EXIT.unhealthy,
  EXIT.ok,
  EXIT.locked,
];

export class Series {
  readonly #deps: SeriesDeps;
  readonly #runs = new Set<Promise<unknown>>();
  readonly #background = new Map<string, Promise<unknown>>();
  readonly #ended = new AbortController();
  readonly #codes = new Set<ExitCode>();
  readonly #fatal: unknown[] = [];
  readonly #busyTasks = new Set<string>();
  #lastStarted = 0;
  #lastActed = 0;
  #interimPolls = 0;

  constructor(deps: SeriesDeps) {
    this.#deps = deps;
  }

  isBusy(): boolean {
    return this.#runs.size > 0;
  }

  /** Usage errors, an invalid inventory, bugs and the signal end a series. */
  mustEnd(): boolean {
    return this.#fatal.length > 0 || this.#deps.signal.aborted;
  }

  hasActed(): boolean {
    return this.#lastActed === this.#lastStarted;
  }

  /** Never rejects. */
  start(run: (seriesRun: SeriesRun) => Promise<IterationResult>): Promise<IterationResult> {
    const number = ++this.#lastStarted;
    const seriesRun: SeriesRun = {
      overlaps: this.isBusy(),
      busyTasks: this.#busyTasks,
      markActed: () => void (this.#lastActed = number),
      isOvertaken: () => this.#lastActed > number,
      background: (name, work) => {
        this.background(name, work);
        return true;
      },
    };
    const result: Promise<IterationResult> = run(seriesRun)
      .catch((error: unknown) => ({ code: this.#fail(error) }))
      .then((ended) => {
        this.#codes.add(ended.code);
        this.#runs.delete(result);
        return ended;
      });
    this.#runs.add(result);
    return result;
  }

  pollInterim(): void {
    const { interimPoll } = this.#deps;
    if (interimPoll !== undefined)
      this.background(`interim poll ${this.#interimPolls++ % MAX_INTERIM_POLLS}`, interimPoll);
  }

  background(name: string, work: BackgroundWork): void {
    if (this.#background.has(name)) return;
    const signal = AbortSignal.any([this.#deps.signal, this.#ended.signal]);
    const ended = work(signal)
      .catch((error: unknown) => signal.aborted || this.#fail(error))
      .finally(() => this.#background.delete(name));
    this.#background.set(name, ended);
  }

  /** Waits for all runs. Returns the most severe exit code, or throws the error that has ended the series. */
  async end(): Promise<ExitCode> {
    await Promise.all(this.#runs);
    this.#ended.abort();
    await Promise.all(this.#background.values());
    if (this.#fatal.length > 0) throw this.#fatal[0];
    return EXIT_CODE_PRIORITY.find((code) => this.#codes.has(code)) ?? EXIT.failed;
  }

  #fail(error: unknown): ExitCode {
    if (error instanceof ProxwardenError && error.exitCode !== EXIT.usage && !this.#deps.signal.aborted) {
      this.#deps.failed(error);
      return error.exitCode;
    }
    this.#fatal.push(error);
    return EXIT.failed;
  }
}
