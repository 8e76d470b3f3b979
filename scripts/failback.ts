import { commonFlags, dryRunFlag, requesterFlags, yesFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runFailback } from '../lib/cli/commands/failback.ts';
import { runIfMain } from './run-if-main.ts';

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
        describe:
          'return to the original vmid by overwriting the original. If it may have data that exists nowhere else, it is backed up first',
      })
      .option('keep-original', {
        type: 'boolean',
        describe:
          'if the original may have data that exists nowhere else, keep it and give the guest a new vmid',
      })
      .option('accept-loss', {
        type: 'string',
        requiresArg: true,
        describe:
          'overwrite the original although its backup cannot contain everything. List the names that the refusal shows, separated by commas. With changes:VMID, it is not backed up. Implies --original-vmid',
      })
      .option('plan', {
        type: 'string',
        requiresArg: true,
        describe:
          'execute the plan with this id, which --dry-run prints. It is refused if its actions would differ now',
      })
      .conflicts('plan', ['original-vmid', 'keep-original', 'accept-loss'])
      .conflicts('keep-original', ['original-vmid', 'accept-loss'])
      .example('$0 failback dns --dry-run', 'show what would be done, or what prevents it')
      .example('$0 failback dns --original-vmid', 'return to the vmid from before the failover')
      .example('$0 failback --node pve1', 'move all guests of pve1 back')
      .example('$0 failback dns web', 'move both in order of priority, in parallel as `limits` allows')
      .epilogue(
        'The home node is set by `home:` in the inventory, and defaults to the node of the original. Without --original-vmid or --keep-original, `failback:` in the inventory applies. If that is not set either, the command asks at a terminal, and otherwise refuses to overwrite unique data. The previous copy is kept stopped. If the failback fails before the new copy starts, the previous copy is started again.',
      ),
  run: (args, invocation) => runFailback(args, invocation),
});

runIfMain(import.meta.url);
