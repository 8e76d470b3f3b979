import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runPause } from '../lib/cli/commands/pause.ts';
import { runIfMain } from './run-if-main.ts';

export const pause = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'end automatically after this long, for example 2h',
      })
      .option('reason', {
        type: 'string',
        requiresArg: true,
        default: '',
        describe: 'a reason, shown in every run and in `status`',
      })
      .option('wait', {
        type: 'boolean',
        default: false,
        describe: 'wait until no operation is running',
      })
      .example('$0 pause --for 2h --reason "new switch"', 'before work that looks like an outage')
      .example('$0 pause --wait && reboot', 'reboot this host once no failover is running')
      .epilogue(
        [
          'During a pause, nothing is failed over, started, restarted or cleaned up automatically, and `failover NAME` needs --despite-pause. To prevent split-brain, an old original that starts again is still stopped.',
          'A running operation is cancelled if it has not yet stopped, powered off or restored anything. Otherwise it runs to its end.',
          'A pause does not disarm the HA watchdogs. Before network work, also run `proxwarden fence disarm`.',
          'The failure counts are reset when the pause ends. A second `pause` never shortens the first.',
        ].join('\n\n'),
      ),
  run: (args, invocation) => runPause(args, invocation),
});

runIfMain(import.meta.url);
