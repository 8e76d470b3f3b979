import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { runNotify } from '../lib/cli/commands/notify.ts';

export const notify = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('action', {
        choices: ['test', 'status'] as const,
        demandOption: true,
        describe: 'test: one message to each target; status: what could not be sent yet, and why',
      })
      .positional('names', {
        type: 'string',
        array: true,
        default: [],
        describe: 'only these targets of `notify.to`',
      })
      .example('$0 notify test', 'to all')
      .example('$0 notify test phone', 'only to the target of that name'),
  run: (args, invocation) => runNotify(args, invocation),
});
