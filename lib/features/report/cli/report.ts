/** `proxwarden report`: collects the data of the report, and writes it in the chosen format. */

import { resolve } from 'node:path';
import { busyGuests, interruptions } from '../../../act/operation/running.ts';
import type { Invocation } from '../../../cli/command.ts';
import { selectGuests } from '../../../cli/guests/select-guests.ts';
import { stateDir, type CommonArgs } from '../../../cli/locate/directories.ts';
import { recordedEvents } from '../../../cli/open/event-log.ts';
import { openInventory } from '../../../cli/open/open-inventory.ts';
import { writeOutputFile } from '../../../cli/terminal/output-file.ts';
import { printOut, printWarnings } from '../../../cli/terminal/print.ts';
import { withOwnFailure } from '../../../state/directory/spare.ts';
import { readDays } from '../../../state/history/availability.ts';
import { readDrillResults, readUntested, tryReadDrillResults } from '../../../state/history/drill-results.ts';
import { openLatestState } from '../../../state/on-nodes/local-record.ts';
import { openOperations } from '../../../state/operations.ts';
import { lastObservation } from '../../../state/polls/observation.ts';
import { readStandbys } from '../../../state/polls/standbys.ts';
import { toJson } from '../../../tell/formats/json.ts';
import { hostOf } from '../../../tell/notify/send-alerts.ts';
import { EXIT, InputError, type ExitCode } from '../../../util/errors.ts';
import { redact } from '../../../util/redact.ts';
import { printable } from '../../../util/text.ts';
import { runDiagnosis } from '../../doctor/cli/diagnose.ts';
import { buildReport } from '../tell/build-report.ts';
import { drillLines, drillsMarkdown } from '../tell/drills.ts';
import { reportMarkdown } from '../tell/markdown.ts';
import type { Report } from '../tell/model.ts';
import { reportPage } from '../tell/page.ts';
import { monthPeriod } from '../tell/period.ts';
import { reportMetrics } from '../tell/prometheus.ts';
import { reportText } from '../tell/text.ts';
import { completeNotes } from './complete-notes.ts';

export const FORMATS = ['text', 'md', 'html', 'prometheus'] as const;
type Format = (typeof FORMATS)[number];

interface ReportArgs extends CommonArgs {
  readonly names: readonly string[];
  readonly cluster: string | undefined;
  readonly format: Format | undefined;
  readonly month: string | undefined;
  readonly out: string | undefined;
  readonly offline: boolean;
  readonly drills: boolean;
  readonly completeNotes?: boolean | undefined;
}

export async function runReport(args: ReportArgs, invocation: Invocation): Promise<ExitCode> {
  if (args.completeNotes === true) return completeNotes(args, invocation);
  const { runtime, io, cwd } = invocation;
  const isShown = args.out === undefined && !args.json;
  const format = args.format ?? (io.tty && isShown && !args.drills ? 'text' : 'md');
  if (args.month !== undefined && (args.drills || format === 'prometheus'))
    throw new InputError(`${args.drills ? '--drills' : '--format prometheus'} shows only the present`, {
      hint: 'omit --month',
    });
  const period = args.month === undefined ? undefined : monthPeriod(args.month, runtime.clock.now());
  const inventory = await openInventory(args, invocation);
  const dir = stateDir(args, invocation);
  const only = selectGuests(inventory, args.names, args.cluster);
  const write = (text: string): void => {
    // Untrusted text must not move the cursor or reverse the text direction, in a file either.
    if (args.out === undefined) return io.out(text.trimEnd());
    writeOutputFile(
      resolve(cwd, args.out),
      `${printable(redact(text), '\n\t').trimEnd()}\n`,
      'choose another file with --out, or omit --out to print the report',
    );
    // Cron would mail it every time.
    if (io.tty && !args.json) printOut(io, `wrote ${args.out}`);
  };
  if (args.drills) {
    if (format !== 'md') throw new InputError('--drills supports only Markdown', { hint: 'omit --format' });
    const tests = {
      inventory,
      drilled: readDrillResults(dir),
      untested: readUntested(dir),
      only,
      now: runtime.clock.now(),
    };
    write(args.json ? toJson({ at: tests.now, containers: drillLines(tests) }) : drillsMarkdown(tests));
    return EXIT.ok;
  }
  const store = openLatestState(dir, { clock: runtime.clock });
  const state = withOwnFailure(store.read(), store.local, hostOf(runtime));
  const looked = args.offline
    ? null
    : await runDiagnosis({ inventory, stateDir: dir, cluster: args.cluster, only }, invocation);
  const operations = openOperations(dir, { clock: runtime.clock, ...runtime.runner });
  const { running, problems } = busyGuests({ operations, inventory });
  const now = runtime.clock.now();
  const { days, older, problems: unread } = readDays(store.local, now);
  const { events, problems: untold } = recordedEvents(store.local);
  const drills = tryReadDrillResults(dir);
  const made = buildReport({
    inventory,
    state,
    looked,
    last: lastObservation(store.local, now),
    days,
    older,
    events,
    drilled: drills.results,
    standbys: readStandbys(dir),
    operations: operations.list().operations,
    running,
    interrupted: interruptions(operations),
    problems: [...problems, ...unread, ...untold, ...drills.problems],
    only,
    period,
    now,
  });
  const text = args.json ? toJson(made) : formatted(made, format, io.columns);
  write(text);
  if (!(isShown && format === 'text')) printWarnings(io, made.notices);
  return made.blind ? EXIT.inconclusive : EXIT.ok;
}

function formatted(made: Report, format: Format, width: number): string {
  switch (format) {
    case 'text':
      return reportText(made, width);
    case 'md':
      return reportMarkdown(made);
    case 'html':
      return reportPage(made);
    case 'prometheus':
      return reportMetrics(made);
  }
}
