import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { FORMATS, runReport } from '../lib/features/report/cli/report.ts';

export const report = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('format', {
        choices: FORMATS,
        default: 'md' as const,
        describe: 'Markdown, a web page, or metrics',
      })
      .option('out', {
        type: 'string',
        requiresArg: true,
        describe: 'write it to this file instead of printing it',
      })
      .option('offline', {
        type: 'boolean',
        default: false,
        describe:
          'from the state alone: no API call, no probe; then it says nothing of backups and of what would happen',
      })
      .option('drills', {
        type: 'boolean',
        default: false,
        describe:
          'only the test restores, for an auditor: of each guest when, how far and how fast it came back',
      })
      .example('$0 report --format html --out /var/www/html/proxwarden.html', 'a page for people')
      .example(
        '$0 report --format prometheus --out /var/lib/prometheus/node-exporter/proxwarden.prom',
        'for the textfile collector of node_exporter',
      )
      .epilogue('exit code: 0 written, 5 written, but no cluster could be reached'),
  run: (args, invocation) => runReport(args, invocation),
});
