import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runWorkflows, WORKFLOWS } from '../lib/features/setup/cli/workflows.ts';
import { runIfMain } from './run-if-main.ts';

export const workflows = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('names', {
        type: 'string',
        array: true,
        default: [] as string[],
        describe: `any of ${WORKFLOWS.join(', ')} [all except check-and-failover, which is only needed without the service]`,
      })
      .option('review-runner', {
        type: 'string',
        requiresArg: true,
        describe: 'the label of the CI runner that validates pull requests. That runner must have no secrets',
        default: 'ubuntu-latest',
      })
      .option('force', { type: 'boolean', default: false, describe: 'replace workflow files that differ' })
      .example('$0 workflows', 'write the workflows into the git repository of the inventory')
      .example(
        '$0 workflows failover failback --inventory .',
        'write only these two, into the current repository',
      ),
  run: (args, invocation) => runWorkflows(args, invocation),
});

runIfMain(import.meta.url);
