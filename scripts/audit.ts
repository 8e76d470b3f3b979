import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { runAudit } from '../lib/features/doctor/cli/audit.ts';

export const audit = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('markdown', {
        type: 'boolean',
        default: false,
        describe: 'in Markdown, for a wiki or the summary of a job',
      })
      .option('with', {
        type: 'string',
        requiresArg: true,
        describe:
          'another version of the inventory, a folder or a git ref: say what it would change; nothing of it is run',
      })
      .example('$0 audit', 'every node: what comes back where, how soon, and what would stay down')
      .example('$0 audit --json', 'every guest, for a program')
      .example('$0 audit --with origin/new-nas', 'what a change would do to all that, before it is merged')
      .epilogue(
        'exit code: 0 every protected guest comes back, 3 one would stay down (--with: because of the change), 1 no cluster could be reached',
      ),
  run: (args, invocation) => runAudit(args, invocation),
});
