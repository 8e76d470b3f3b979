import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag, yesFlag } from '../lib/cli/arguments/options.ts';
import { FOR_ONE, runFailover } from '../lib/cli/commands/failover.ts';

export const failover = defineCommand({
  flags: (y) =>
    yesFlag(dryRunFlag(commonFlags(y)))
      .positional('names', {
        type: 'string',
        array: true,
        default: [] as string[],
        describe: 'the guest, or several',
      })
      .option('node', {
        type: 'string',
        requiresArg: true,
        describe: 'all that is down on this node',
      })
      .option('to', {
        type: 'string',
        requiresArg: true,
        describe: 'the node to move to, or CLUSTER/NODE',
      })
      // No default: it would count as given, and conflict with other flags.
      .option('planned', {
        type: 'boolean',
        describe:
          'it is alive: stop it, back it up, and restore that backup (one that was stopped stays stopped)',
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
        describe: 'go on with an interrupted operation',
      })
      .option('backup', {
        type: 'string',
        requiresArg: true,
        describe: 'restore this backup (`backup list NAME` shows them)',
      })
      .option('accept-data-loss', {
        type: 'string',
        requiresArg: true,
        describe: 'how old that backup may be, for example 26h',
      })
      .option('despite-pause', {
        type: 'boolean',
        default: false,
        describe: 'do it although ProxWarden is paused',
      })
      .option('confirm-off', {
        type: 'string',
        requiresArg: true,
        describe: 'confirm without a question that this node is powered off',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'accept that confirmation although its plug or BMC reports on',
      })
      .conflicts('confirm-off', ['planned', 'plan', 'resume'])
      .conflicts('plan', ['to', 'resume', 'backup'])
      .conflicts('resume', ['to', 'planned', 'backup'])
      .conflicts('node', ['planned', 'plan', ...FOR_ONE])
      .example('$0 failover dns --dry-run', 'show every gate, do nothing; prints the id of a plan')
      .example('$0 failover dns --planned --to pve2', 'move it while its node is alive; nothing is lost')
      .example('$0 failover db web', 'one plan for both; by priority, and as many at a time as `limits` say')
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
