import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { SHOWN, runHistory } from '../lib/cli/commands/history.ts';
import { runIfMain } from './run-if-main.ts';

export const history = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('operation', {
        type: 'string',
        requiresArg: true,
        describe: 'show every step of this operation',
      })
      .option('limit', {
        type: 'number',
        requiresArg: true,
        default: SHOWN,
        describe: 'show at most this many of the newest operations',
      })
      .example('$0 history web', 'list the latest operations of a guest')
      .example('$0 history --operation op-20261122T201647-a1b2c3', 'show each step with its time and result'),
  run: (args, invocation) => runHistory(args, invocation),
});

runIfMain(import.meta.url);
