/** Writes steps to a CI job's log with Listr2's line renderer. Each step is its own list, so none waits for another. */

import { stripVTControlCharacters } from 'node:util';
import type { ListrLogLevels, ListrTaskWrapper, SimpleRenderer } from 'listr2';
import type { Event, Reporter } from '../../model/events.ts';
import { stepLabel } from '../../model/step-names.ts';
import { WARNING_PREFIX } from '../../model/step-note.ts';
import type { Clock } from '../../util/clock.ts';
import { redact } from '../../util/redact.ts';
import { oneLine } from '../../util/text.ts';
import { formatDuration, formatStamp } from '../../util/units.ts';

/** Listr2 prints some ticks after an event, so all output that follows the event must wait for that. */
export class OutputQueue {
  #last: Promise<void> | null = null;

  /** Runs `write` at once, unless earlier output is pending. */
  add(write: () => Promise<void> | void): void {
    const pending = this.#last === null ? write() : this.#last.then(write);
    if (pending === undefined) return;
    const last = pending.finally(() => {
      if (this.#last === last) this.#last = null;
    });
    this.#last = last;
  }

  async flush(): Promise<void> {
    await this.#last;
  }
}

interface StepEnd {
  readonly status: 'done' | 'skipped' | 'failed';
  readonly note: string;
}

interface StepLog {
  readonly clock: Clock;
  readonly queue: OutputQueue;
  /** Writes a line at once. Listr2 itself would write to stdout, and without redaction. */
  readonly write: (line: string) => void;
  /** Records the error of a step, which later messages need not repeat. */
  readonly noteFailure: (operation: string, note: string) => void;
}

/** `plain` prints all other events, through the same queue. */
export function logStepsReporter(plain: Reporter, log: StepLog): Reporter {
  const open = new Map<string, (end: StepEnd) => void>();
  return {
    report(event: Event) {
      if (!('step' in event) || event.kind === 'step-progress') return plain.report(event);
      const key = `${event.operation} ${event.step}`;
      if (event.kind === 'step-started') {
        if (!open.has(key)) open.set(key, startStep(`${event.container}: ${stepLabel(event.step)}`, log));
        return;
      }
      const end = open.get(key);
      open.delete(key);
      if (end === undefined) return plain.report(event);
      if (event.kind === 'step-failed') log.noteFailure(event.operation, event.note);
      const status = event.kind === 'step-failed' ? 'failed' : event.skipped === true ? 'skipped' : 'done';
      end({ status, note: oneLine(event.note) });
    },
    async end() {
      for (const end of open.values()) end({ status: 'failed', note: 'interrupted' });
      open.clear();
      await log.queue.flush();
    },
  };
}

/** Prints the start of a step, and returns the function that prints its end. */
function startStep(title: string, { clock, queue, write }: StepLog): (end: StepEnd) => void {
  const startedAt = clock.now();
  let at = startedAt;
  let finish: ((end: StepEnd) => void) | undefined;
  let drawn: Promise<unknown> | undefined;
  queue.add(async () => {
    const { figures, Listr, ListrLogger, ProcessOutput } = await import('listr2');
    const print = (line: string): void =>
      write(redact(`${formatStamp(at)} ${stripVTControlCharacters(line)}`));
    const processOutput = Object.assign(new ProcessOutput(), { toStdout: print, toStderr: print });
    const logger = new ListrLogger<ListrLogLevels>({ processOutput });
    await new Promise<void>((started) => {
      async function task(
        _: unknown,
        step: ListrTaskWrapper<unknown, typeof SimpleRenderer, typeof SimpleRenderer>,
      ) {
        started();
        const { status, note } = await new Promise<StepEnd>((resolve) => (finish = resolve));
        if (status === 'skipped') return step.skip(note);
        step.title = `${title}${status === 'done' ? `: ${note}` : ''} [${formatDuration(at - startedAt)}]`;
        if (note.startsWith(WARNING_PREFIX) && logger.options?.icon !== undefined)
          logger.options.icon = { ...logger.options.icon, COMPLETED: figures.warning };
        if (status === 'failed') throw new Error(note);
      }
      drawn = new Listr([{ title, task }], {
        renderer: 'simple',
        rendererOptions: { logger },
        exitOnError: false,
        registerSignalListeners: false,
      }).run();
    });
  });
  return (end) => {
    const endedAt = clock.now();
    queue.add(async () => {
      at = endedAt;
      finish?.(end);
      await drawn;
    });
  };
}
