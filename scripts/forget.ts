import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { runForget } from '../lib/cli/commands/forget.ts';

export const forgetCommand = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('name', { type: 'string', demandOption: true, describe: 'the guest' })
      .example('$0 forget dns --dry-run', 'which copies there are, and what would still keep them down')
      .epilogue(
        'Changes nothing in the cluster. Until then the copies that it was moved away from are kept down, as if it were still in the inventory.',
      ),
  run: (args, invocation) => runForget(args, invocation),
});
