import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runNotifyWithButtons } from '../lib/features/phone/cli/notify.ts';
import { runIfMain } from './run-if-main.ts';

export const notify = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('action', {
        choices: ['test', 'status', 'resume'] as const,
        demandOption: true,
        describe:
          '`test` sends a message to each target. `status` lists undelivered messages and their errors. `resume` carries out the request of a button in an alert; the service does that automatically',
      })
      .positional('names', {
        type: 'string',
        array: true,
        default: [],
        describe: 'only these targets of `notify.to`',
      })
      .example('$0 notify test', 'send a test message to all targets')
      .example('$0 notify test phone', 'send it only to the target named phone'),
  run: (args, invocation) => runNotifyWithButtons(args, invocation),
});

runIfMain(import.meta.url);
