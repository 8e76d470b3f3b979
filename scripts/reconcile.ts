import { cleanUpInterruptedDrills } from '../lib/features/drill/act/cleanup.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { runReconcile } from '../lib/cli/commands/reconcile.ts';

export const reconcileCommand = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .option('disks', {
        type: 'boolean',
        default: false,
        describe: 'list the disks that originals and earlier copies have left (nothing deletes them)',
      })
      .example('$0 reconcile --dry-run', 'say what is out of place'),
  run: (args, invocation) => runReconcile(args, invocation, cleanUpInterruptedDrills),
});
