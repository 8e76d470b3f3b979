import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag, yesFlag } from '../lib/cli/arguments/options.ts';
import { runFailback } from '../lib/cli/commands/failback.ts';

export const failback = defineCommand({
  flags: (y) =>
    yesFlag(dryRunFlag(commonFlags(y)))
      .positional('names', {
        type: 'string',
        array: true,
        demandOption: true,
        describe: 'one or more guests',
      })
      .example('$0 failback dns --dry-run', 'show the home node and each precondition')
      .example('$0 failback dns', 'like `failover dns --planned --to HOME`')
      .example('$0 failback dns web', 'move both in order of priority, in parallel as `limits` allows')
      .epilogue(
        'The home node is set by `home:` in the inventory, and defaults to the node of the original. The previous copy is kept stopped. If the failback fails before the new copy starts, the previous copy is started again.',
      ),
  run: (args, invocation) => runFailback(args, invocation),
});
