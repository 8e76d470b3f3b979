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
        describe:
          'the volid of the backup, or `latest` for the newest usable one of any age [the one that a failover would use]',
      })
      .option('approve-settings', {
        type: 'string',
        requiresArg: true,
        describe:
          'allow settings in the backup that only root may set, such as bind mounts. Run the command without this flag to see them and the code to enter',
      })
      .option('start', {
        type: 'boolean',
        default: false,
        describe: 'start it as the new current copy, if no other copy can be running',
      })
      .example('$0 restore dns --to pve2 --vmid 901', 'restore a stopped copy for inspection'),
  run: (args, invocation) => runRestore(args, invocation),
});
