import { commonFlags, dryRunFlag, requesterFlags, yesFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { FOR_ONE, runFailover } from '../lib/cli/commands/failover.ts';

export const failover = defineCommand({
  flags: (y) =>
    requesterFlags(yesFlag(dryRunFlag(commonFlags(y))))
      .positional('names', {
        type: 'string',
        array: true,
        default: [] as string[],
        describe: 'one or more guests, by name or vmid',
      })
      .option('node', {
        type: 'string',
        requiresArg: true,
        describe: 'fail over all guests that are down on this node',
      })
      .option('to', {
        type: 'string',
        requiresArg: true,
        describe: 'the target NODE or CLUSTER/NODE',
      })
      // No default: it would count as given, and conflict with other flags.
      .option('planned', {
        type: 'boolean',
        describe:
          'move a working guest: stop it, back it up and restore that backup (a stopped guest stays stopped)',
      })
      .option('plan', {
        type: 'string',
        requiresArg: true,
        describe:
          'execute the plan with this id, which `decide` or --dry-run prints. It is refused if its actions would differ now. With --planned, it must be a planned move',
      })
      .option('resume', {
        type: 'string',
        requiresArg: true,
        describe: 'resume the interrupted operation with this id',
      })
      .option('backup', {
        type: 'string',
        requiresArg: true,
        describe:
          'the backup to restore: a volid from `backup list NAME`, or `latest` for the newest usable one',
      })
      .option('accept-data-loss', {
        type: 'string',
        requiresArg: true,
        describe:
          'with --backup: accept losing up to this much data, for example 26h, although `backup.maxAge` allows less',
      })
      .option('approve-settings', {
        type: 'string',
        requiresArg: true,
        describe:
          'allow settings in the backup that only root may set, such as bind mounts. Run the command without this flag to see them and the code to enter',
      })
      .option('despite-pause', {
        type: 'boolean',
        default: false,
        describe: 'proceed although ProxWarden is paused',
      })
      .option('confirm-off', {
        type: 'string',
        requiresArg: true,
        describe:
          'confirm without a prompt that this node is powered off. With --dry-run, the confirmation is not recorded',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'accept your confirmation that the node is off, although its plug or BMC reports power on',
      })
      .conflicts('confirm-off', ['planned', 'resume'])
      .conflicts('plan', ['to', 'resume', 'backup'])
      .conflicts('resume', ['to', 'planned', 'backup'])
      .conflicts('node', ['planned', ...FOR_ONE])
      .example('$0 failover dns --dry-run', 'show what would be done, and the id of that plan')
      .example('$0 failover dns --planned --to pve2', 'move dns from an online node, without data loss')
      .example('$0 failover db web', 'move both in order of priority, in parallel as `limits` allows')
      .example(
        '$0 failover --node pve1',
        'recover all guests of pve1; without fencing, you confirm that it is off',
      )
      .example(
        '$0 failover dns --backup latest --accept-data-loss 26h',
        'use a backup that is older than `maxAge` allows',
      ),
  run: (args, invocation) => runFailover(args, invocation),
});
