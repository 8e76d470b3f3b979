import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runDrift } from '../lib/cli/commands/drift.ts';

export const drift = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('write', {
        type: 'boolean',
        default: false,
        describe: 'record the current node as `home: NODE` in the inventory files',
      })
      .option('originals', {
        type: 'boolean',
        default: false,
        describe: 'instead, list the guests whose original is not the current copy, or is in an operation',
      })
      .example(
        '$0 check; $0 drift --originals && terraform apply',
        'apply only if that changes the current copies',
      )
      .example('$0 check; $0 drift', 'list the guests that have moved; exit with 3 if there are any')
      .epilogue(
        "After a failover, the old node remains the guest's home, and `failback` returns the guest there. --write makes the new node its home.",
      ),
  run: (args, invocation) => runDrift(args, invocation),
});
