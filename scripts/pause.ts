import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { runPause } from '../lib/cli/commands/pause.ts';

export const pause = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'how long, for example 2h; then it ends by itself',
      })
      .option('reason', {
        type: 'string',
        requiresArg: true,
        default: '',
        describe: 'why, for others to read in every run and in status',
      })
      .option('wait', {
        type: 'boolean',
        default: false,
        describe: 'wait until no operation is running',
      })
      .example('$0 pause --for 2h --reason "new switch"', 'before work that looks like an outage')
      .example('$0 pause --wait && reboot', 'not in the middle of a failover')
      .epilogue(
        [
          'Nothing is failed over, started, restarted or cleaned up by itself, and `failover NAME` needs --despite-pause. Only an old original that returns is still stopped, so that there are never two.',
          'An operation that is running ends early if it has not stopped, powered off or restored anything yet. Otherwise it is finished.',
          'After a pause all failures are counted anew. A second `pause` never shortens the first.',
        ].join('\n\n'),
      ),
  run: (args, invocation) => runPause(args, invocation),
});
