import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runReconcile } from '../lib/cli/commands/reconcile.ts';
import { cleanUpInterruptedDrills } from '../lib/features/drill/act/cleanup.ts';
import { runIfMain } from './run-if-main.ts';

export const reconcileCommand = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .option('disks', {
        type: 'boolean',
        default: false,
        describe: 'list the disks left by originals and earlier copies; they are never deleted automatically',
      })
      .option('end-hold', {
        type: 'boolean',
        default: false,
        describe:
          'keep superseded guests stopped, and end a boot hold that waits for another node or a witness',
      })
      .example('$0 reconcile --dry-run', 'show what would be corrected'),
  run: (args, invocation) => runReconcile(args, invocation, cleanUpInterruptedDrills),
});

runIfMain(import.meta.url);
