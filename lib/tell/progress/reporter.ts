/**
 * The plain reporter: timestamped lines for cron, NDJSON for --json. Listr2 draws the steps on a terminal
 * (steps-reporter.ts) and in the log of a CI job (log-steps.ts).
 */

import type { Event, Reporter } from '../../model/events.ts';
import type { Clock } from '../../util/clock.ts';
import { addTo } from '../../util/lists.ts';
import { redact } from '../../util/redact.ts';
import { oneLine } from '../../util/text.ts';
import { formatStamp } from '../../util/units.ts';
import { toJson } from '../formats/json.ts';
import { wrapLines } from '../formats/wrap.ts';
import { isRoutine } from './brief-steps.ts';
import { formatEvent, SEE_ABOVE } from './format.ts';
import { githubActionsReporter } from './github-actions.ts';
import { logStepsReporter, OutputQueue } from './log-steps.ts';

export interface ReporterOptions {
  readonly io: {
    err(text: string): void;
    readonly workflow?: ((line: string) => void) | undefined;
    readonly isCiJob?: boolean | undefined;
    readonly tty: boolean;
    readonly columns: number;
    readonly ascii?: boolean | undefined;
    readonly shownCounts?: 'first' | 'to-threshold' | undefined;
    readonly shownFailures?: string[] | undefined;
  };
  readonly clock: Clock;
  readonly level: 'error' | 'warn' | 'info' | 'debug';
  readonly json: boolean;
  /** The command has long steps, which Listr2 shows on a terminal. */
  readonly steps: boolean;
  /** Omits passed preconditions, routine steps and operation ids. */
  readonly brief?: boolean;
}

const RANK = { error: 0, warn: 1, info: 2, debug: 3 } as const;
/** In a log, a step's progress is first shown after this time. The interval then doubles. */
const PROGRESS_FIRST_MS = 10_000;
const PROGRESS_MAX_MS = 300_000;

function levelOf(event: Event, json: boolean, brief: boolean): keyof typeof RANK {
  if (event.kind === 'note') return event.level;
  if (event.kind === 'step-failed') return 'warn';
  if (event.kind === 'verdict' && event.repeats === true) return 'debug';
  // The failure count has already reported this.
  if (event.kind === 'availability' && event.down) return 'debug';
  // A skipped step, such as one without hooks, is not worth a line. Programs expect an end for every step.
  if (event.kind === 'step-done' && !json && (event.skipped === true || (brief && isRoutine(event))))
    return 'debug';
  // A wait without gates adds nothing to the preceding health and failure count.
  if (event.kind === 'decision') {
    const { kind, gates } = event.decision;
    return kind === 'none' || (kind === 'wait' && gates.length === 0) ? 'debug' : 'info';
  }
  return 'info';
}

/** Creates the reporter that suits the output. */
export function createReporter(options: ReporterOptions): Reporter {
  const { workflow, isCiJob = false } = options.io;
  if ((isCiJob || workflow !== undefined) && !options.json) return jobReporter(options);
  const plain = plainReporter(options);
  // Redrawing the list would overwrite the lines of --debug.
  if (!options.steps || !options.io.tty || options.json || options.level === 'debug') return plain;
  return lazySteps(options, plain);
}

function jobReporter(options: ReporterOptions): Reporter {
  const { io, clock, level } = options;
  const { workflow } = io;
  const queue = new OutputQueue();
  const write = (line: string): void => io.err(line);
  const plain = plainReporter({ ...options, io: { ...io, err: (line) => queue.add(() => write(line)) } });
  const noteFailure = (operation: string, note: string): void => addTo(plain.failed, operation, note);
  const steps =
    RANK[level] < RANK.info ? plain : logStepsReporter(plain, { clock, queue, write, noteFailure });
  return workflow === undefined
    ? steps
    : githubActionsReporter(steps, (line) => queue.add(() => workflow(line)));
}

interface PlainReporter extends Reporter {
  /** `at`: when it happened, if that was earlier. */
  report(event: Event, at?: number): void;
  /** The errors of failed steps, by operation, since the operation's end need not repeat them. */
  readonly failed: Map<string, string[]>;
}

function isHiddenCount(event: Event, { shownCounts }: ReporterOptions['io']): boolean {
  if (event.kind !== 'counted' || shownCounts === undefined) return false;
  return event.failures > (shownCounts === 'first' ? 1 : event.threshold);
}

function plainReporter({ io, clock, level, json, brief = false }: ReporterOptions): PlainReporter {
  const next = new Map<string, { at: number; pauseMs: number }>();
  const failed = new Map<string, string[]>();
  return {
    failed,
    report(event, now = clock.now()) {
      if (event.kind === 'step-failed') addTo(failed, event.operation, event.note);
      if (RANK[levelOf(event, json, brief)] > RANK[level]) return;
      if (isHiddenCount(event, io)) return;
      if (event.kind === 'step-progress') {
        const key = `${event.operation} ${event.step}`;
        const due = next.get(key);
        const pauseMs = due === undefined ? PROGRESS_FIRST_MS : Math.min(due.pauseMs * 2, PROGRESS_MAX_MS);
        if (due === undefined || now >= due.at) next.set(key, { at: now + pauseMs, pauseMs });
        if (due === undefined || now < due.at) return;
      }
      if (json) return io.err(redact(toJson({ at: now, ...event }, 0)));
      if (event.kind === 'operation-ended' && event.status !== 'done') {
        const causes = [
          `${event.container}: ${event.text}`,
          event.text,
          ...(failed.get(event.operation) ?? []),
        ];
        io.shownFailures?.push(...causes.map(oneLine).filter((cause) => cause !== ''));
      }
      const rest = withoutRepeats(event, failed);
      const text = brief && isReportedByStep(rest) ? null : formatEvent(rest, brief);
      if (text === null) return;
      const line = redact(`${formatStamp(now)} ${text}`);
      io.err(io.tty ? wrapLines(line, io.columns, true) : line);
    },
    end: () => Promise.resolve(),
  };
}

/** The failed step of these operations has their name, so its line reports their end. */
function isReportedByStep(event: Event): boolean {
  return (
    event.kind === 'operation-ended' && ['backup', 'restore'].includes(event.of) && event.text === SEE_ABOVE
  );
}

/** Removes from a message the errors that steps, including those of a rollback, have already reported. */
function withoutRepeats(event: Event, failed: PlainReporter['failed']): Event {
  if (event.kind === 'note') {
    const text = [...failed.values()]
      .flat()
      .reduce((rest, note) => rest.replace(` (${note})`, ''), event.text);
    return { ...event, text };
  }
  if (event.kind !== 'operation-ended') return event;
  const notes = (failed.get(event.operation) ?? []).filter((note) => note !== '');
  const cause = notes.find((note) => event.text.startsWith(note));
  const text = cause === undefined ? event.text : `${SEE_ABOVE}${event.text.slice(cause.length)}`;
  return { ...event, text: notes.reduce((rest, note) => rest.replaceAll(`: ${note}`, ''), text) };
}

/** Loads Listr2 only when the first operation starts. */
function lazySteps({ io, clock, brief = false }: ReporterOptions, plain: PlainReporter): Reporter {
  let chain: Promise<Reporter> | null = null;
  return {
    report(event) {
      const stepwise = event.kind.startsWith('step-') || event.kind.startsWith('operation-');
      if (!stepwise && chain === null) return plain.report(event);
      if (event.kind === 'step-failed' && brief) addTo(plain.failed, event.operation, event.note);
      chain ??= import('./steps-reporter.ts').then(({ stepsReporter }) =>
        stepsReporter({
          columns: () => io.columns,
          ascii: io.ascii ?? false,
          brief,
          now: () => clock.now(),
          line: (e, at) => plain.report(e, at),
        }),
      );
      chain = chain.then((reporter) => {
        reporter.report(event);
        return reporter;
      });
    },
    async end() {
      if (chain !== null) await (await chain).end();
    },
  };
}
