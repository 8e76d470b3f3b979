import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runRehearse } from '../lib/features/rehearsal/cli/rehearse.ts';
import { runIfMain } from './run-if-main.ts';

export const rehearseCommand = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('node', {
        type: 'string',
        demandOption: true,
        describe: 'the node, or CLUSTER/NODE',
      })
      .example('$0 rehearse pve1 --dry-run', 'show what would be shut down, and what would happen')
      .example('$0 rehearse pve1', 'run the test; be near the machine in case it does not boot'),
  run: (args, invocation) => runRehearse(args, invocation),
});

runIfMain(import.meta.url);
