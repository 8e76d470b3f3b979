import { commonFlags, dryRunFlag, requesterFlags, yesFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runFailback } from '../lib/cli/commands/failback.ts';

export const failback = defineCommand({
  flags: (y) =>
    requesterFlags(yesFlag(dryRunFlag(commonFlags(y))))
      .positional('names', {
        type: 'string',
        array: true,
        default: [] as string[],
        describe: 'one or more guests',
      })
      .option('node', {
        type: 'string',
        requiresArg: true,
        describe: 'move all guests back whose home is this node',
      })
      // No defaults: they would count as given, and conflict with other flags.
      .option('original-vmid', {
        type: 'boolean',
        describe: 'archive the original if it may have unique data, then overwrite it',
      })
      .option('keep-original', {
        type: 'boolean',
        describe: 'keep an original that may have unique data, and use a new vmid',
      })
      .option('accept-loss', {
        type: 'string',
        requiresArg: true,
        describe:
          'with --original-vmid, which it implies: the losses to accept, by name and separated by commas',
      })
      .option('plan', {
        type: 'string',
        requiresArg: true,
        describe: 'execute exactly this plan of a --dry-run, or refuse',
      })
      .conflicts('plan', ['original-vmid', 'keep-original', 'accept-loss'])
      .conflicts('keep-original', ['original-vmid', 'accept-loss'])
      .example('$0 failback dns --dry-run', 'show the home node and each precondition')
      .example('$0 failback dns --original-vmid', 'return to the vmid from before the failover')
      .example('$0 failback --node pve1', 'move all guests of pve1 back')
      .example('$0 failback dns web', 'move both in order of priority, in parallel as `limits` allows')
      .epilogue(
        'The home node is set by `home:` in the inventory, and defaults to the node of the original. Without --original-vmid or --keep-original, `failback:` in the inventory applies; without that key, a terminal proposes the original vmid. The previous copy is kept stopped. If the failback fails before the new copy starts, the previous copy is started again.',
      ),
  run: (args, invocation) => runFailback(args, invocation),
});
