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
          'execute exactly this plan (of `decide`, or of a --dry-run), or refuse; with --planned, only a planned move',
      })
      .option('resume', {
        type: 'string',
        requiresArg: true,
        describe: 'resume an interrupted operation',
      })
      .option('backup', {
        type: 'string',
        requiresArg: true,
        describe: 'restore this backup (`backup list NAME` shows them)',
      })
      .option('accept-data-loss', {
        type: 'string',
        requiresArg: true,
        describe: 'the maximum age of that backup, for example 26h',
      })
      .option('approve-settings', {
        type: 'string',
        requiresArg: true,
        describe: "approve the backup's root-only settings, with the code that the refusal shows",
      })
      .option('despite-pause', {
        type: 'boolean',
        default: false,
        describe: 'proceed although ProxWarden is paused',
      })
      .option('confirm-off', {
        type: 'string',
        requiresArg: true,
        describe: 'confirm without a prompt that this node is powered off; a --dry-run only assumes it',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'accept that confirmation although its plug or BMC reports on',
      })
      .conflicts('confirm-off', ['planned', 'resume'])
      .conflicts('plan', ['to', 'resume', 'backup'])
      .conflicts('resume', ['to', 'planned', 'backup'])
      .conflicts('node', ['planned', ...FOR_ONE])
      .example('$0 failover dns --dry-run', 'show each precondition and the id of the plan')
      .example('$0 failover dns --planned --to pve2', 'move dns from an online node, without data loss')
      .example('$0 failover db web', 'move both in order of priority, in parallel as `limits` allows')
      .example(
        '$0 failover --node pve1',
        'all guests of a failed node; asks whether it is powered off, if nothing proves that',
      )
      .example(
        '$0 failover dns --backup nas:backup/vzdump-lxc-101-….tar.zst --accept-data-loss 26h',
        'use a backup that is older than `maxAge` allows',
      ),
  run: (args, invocation) => runFailover(args, invocation),
});
