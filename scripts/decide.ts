import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { runDecide } from '../lib/cli/commands/decide.ts';

export const decideCommand = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('explain', {
        type: 'boolean',
        default: false,
        describe:
          'show every gate with its evidence, what would open it, and what proves that other copies are off',
      })
      .example('$0 check && $0 decide --explain', 'decide on what was just seen')
      .example('$0 failover dns --plan 0123456789ab', 'execute exactly the plan that was printed'),
  run: (args, invocation) => runDecide(args, invocation),
});
