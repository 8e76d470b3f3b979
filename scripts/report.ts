import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { FORMATS, runReport } from '../lib/features/report/cli/report.ts';
import { runIfMain } from './run-if-main.ts';

export const report = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('format', {
        choices: FORMATS,
        requiresArg: true,
        describe: 'plain text (default at a terminal), Markdown (default elsewhere), a web page, or metrics',
      })
      .option('month', {
        type: 'string',
        requiresArg: true,
        describe: 'report the availability and outages of one month: YYYY-MM, or "last"',
      })
      .option('out', {
        type: 'string',
        requiresArg: true,
        describe: 'write the report to this file',
      })
      .option('offline', {
        type: 'boolean',
        default: false,
        describe: 'use only the stored state, without API calls or checks; omits backups and predictions',
      })
      .option('drills', {
        type: 'boolean',
        default: false,
        describe: 'report only the test restores, with the date, result and duration of each',
      })
      .option('complete-notes', { type: 'boolean', hidden: true })
      .example('$0 report --month last', 'show the previous month')
      .example('$0 report --format html --out /var/www/html/proxwarden.html', 'write the status page')
      .example(
        '$0 report --format prometheus --out /var/lib/prometheus/node-exporter/proxwarden.prom',
        'for the textfile collector of node_exporter',
      )
      .epilogue(
        'Exit codes: 0 if the report was written, 5 if it was written but no cluster could be reached.',
      ),
  run: (args, invocation) => runReport(args, invocation),
});

runIfMain(import.meta.url);
