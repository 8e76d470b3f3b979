import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runDrift } from '../lib/cli/commands/drift.ts';
import { runIfMain } from './run-if-main.ts';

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
        describe:
          'list the guests whose original vmid must not be changed now, because a copy has replaced it or an operation is running',
      })
      .example(
        '$0 check; $0 drift --originals && terraform apply',
        'run Terraform only while all guests have their original vmids',
      )
      .example('$0 check; $0 drift', 'list the guests that have moved; exit with 3 if there are any')
      .epilogue(
        "After a failover, the old node remains the guest's home, and `failback` returns the guest there. --write makes the new node its home.",
      ),
  run: (args, invocation) => runDrift(args, invocation),
});

runIfMain(import.meta.url);
