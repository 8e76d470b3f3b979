import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runDrill } from '../lib/features/drill/cli/drill.ts';
import { runIfMain } from './run-if-main.ts';

export const drill = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('names', { type: 'string', array: true, default: [], describe: 'the guests' })
      .option('all', {
        type: 'boolean',
        default: false,
        describe: 'test all protected guests, least recently tested first',
      })
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'start no new test after this long, for example 2h',
      })
      .option('on', {
        type: 'string',
        requiresArg: true,
        describe: 'restore on this NODE or CLUSTER/NODE [the failover target]',
      })
      .option('backup', {
        type: 'string',
        requiresArg: true,
        describe: 'the volid of the backup, or `latest` [the one that a failover would use]',
      })
      .option('keep', {
        type: 'string',
        requiresArg: true,
        describe: 'keep the copy for inspection for this long, for example 1h',
      })
      .example('$0 drill dns', 'restore, start and delete a disconnected copy of dns')
      .example('$0 drill --all --for 2h', 'test as many guests as fit into two hours'),
  run: (args, invocation) => runDrill(args, invocation),
});

runIfMain(import.meta.url);
