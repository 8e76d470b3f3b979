import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runDecide } from '../lib/cli/commands/decide.ts';

export const decideCommand = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('explain', {
        type: 'boolean',
        default: false,
        describe:
          'show each precondition with its evidence and remedy, and the proof that other copies are off',
      })
      .example('$0 check --count; $0 decide --explain', 'check, count failures, and decide on the result')
      .example('$0 failover dns --plan 0123456789ab', 'execute exactly the plan that was printed'),
  run: (args, invocation) => runDecide(args, invocation),
});
