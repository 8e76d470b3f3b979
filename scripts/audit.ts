import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runAudit } from '../lib/features/doctor/cli/audit.ts';
import { runIfMain } from './run-if-main.ts';

export const audit = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('markdown', {
        type: 'boolean',
        default: false,
        describe: 'print Markdown, for a wiki or a job summary',
      })
      .option('with', {
        type: 'string',
        requiresArg: true,
        describe:
          'show the effect of another version of the inventory (a directory or git ref), without running its programs',
      })
      .example('$0 audit', 'for each node, show which guests would recover, where and how soon')
      .example('$0 audit --json', 'print the prediction for each guest as JSON')
      .example('$0 audit --with origin/new-nas', 'check a change before you merge it')
      .epilogue(
        'Exit codes: 0 if all protected guests would recover, 3 if one would stay down (with --with: because of the change), 1 if no cluster could be reached.',
      ),
  run: (args, invocation) => runAudit(args, invocation),
});

runIfMain(import.meta.url);
