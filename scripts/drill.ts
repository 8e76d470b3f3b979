import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { runDrill } from '../lib/features/drill/cli/drill.ts';

export const drill = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('names', { type: 'string', array: true, default: [], describe: 'the guests' })
      .option('all', {
        type: 'boolean',
        default: false,
        describe: 'every protected guest, the one whose test is oldest first',
      })
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'begin no test after this time, such as 2h',
      })
      .option('on', {
        type: 'string',
        requiresArg: true,
        describe: 'the node, or CLUSTER/NODE; else where a failover would go',
      })
      .option('backup', {
        type: 'string',
        requiresArg: true,
        describe: 'this volid; else the one that a failover would use',
      })
      .option('keep', {
        type: 'string',
        requiresArg: true,
        describe: 'leave the copy there for so long, such as 1h, to look into it',
      })
      .example('$0 drill dns', 'restore its backup without a network, start it, and delete it again')
      .example('$0 drill --all --for 2h', 'for the night: as many as there is time for'),
  run: (args, invocation) => runDrill(args, invocation),
});
