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
        describe: 'the guest, or several',
      })
      .example('$0 failback dns --dry-run', 'which node is its home, and every gate; does nothing')
      .example('$0 failback dns', 'like `failover dns --planned --to HOME`')
      .example('$0 failback dns web', 'one plan for both; by priority, and as many at a time as `limits` say')
      .epilogue(
        'Home is the node that `home:` names in the inventory, else that of its original. The copy that it leaves is kept down as any other; if anything fails before the new one is started, it is started again.',
      ),
  run: (args, invocation) => runFailback(args, invocation),
});
