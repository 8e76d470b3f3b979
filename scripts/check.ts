import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runCheck } from '../lib/cli/commands/check.ts';

export const check = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('count', {
        type: 'boolean',
        default: false,
        describe:
          'count a failed check towards `failureThreshold`, as the service does. Failures less than half an `interval` apart count once',
      })
      .example('$0 check', 'check all guests without counting failures')
      .example('$0 check dns --json', 'check one guest, and print JSON'),
  run: (args, invocation) => runCheck(args, invocation),
});
