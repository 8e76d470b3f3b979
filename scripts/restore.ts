import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runRestore } from '../lib/cli/commands/restore.ts';

export const restore = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('name', { type: 'string', demandOption: true, describe: 'the guest' })
      .option('to', {
        type: 'string',
        requiresArg: true,
        describe: "the target NODE or CLUSTER/NODE [the first suitable node in the guest's list]",
      })
      .option('vmid', {
        type: 'number',
        requiresArg: true,
        describe: 'the vmid of the copy (required without --start)',
      })
      .option('backup', {
        type: 'string',
        requiresArg: true,
        describe: 'the backup (a volid) [the newest usable one]',
      })
      .option('approve-settings', {
        type: 'string',
        requiresArg: true,
        describe: "approve the backup's root-only settings, with the code that the refusal shows",
      })
      .option('start', {
        type: 'boolean',
        default: false,
        describe: 'start it as the new current copy, if no other copy can be running',
      })
      .example('$0 restore dns --to pve2 --vmid 901', 'restore a stopped copy for inspection'),
  run: (args, invocation) => runRestore(args, invocation),
});
