import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { runDrift } from '../lib/cli/commands/drift.ts';

export const drift = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .option('write', {
        type: 'boolean',
        default: false,
        describe: 'write `home: NODE` into the inventory files, and change nothing else in them',
      })
      .example('$0 check && $0 drift', 'who is away from home; exit 3 when there is any')
      .epilogue(
        'After a failover the old node is still the home of a guest, and `failback` takes it there. --write makes the new node its home.',
      ),
  run: (args, invocation) => runDrift(args, invocation),
});
