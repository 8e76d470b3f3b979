import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { runFence } from '../lib/cli/commands/fence.ts';

export const fence = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('action', {
        choices: ['status', 'test', 'confirm', 'off', 'on'] as const,
        demandOption: true,
        describe:
          'status and test only read; confirm: you have seen that the node is off; off and on switch its power',
      })
      .positional('node', { type: 'string', describe: 'the node, or CLUSTER/NODE' })
      .option('yes', {
        type: 'string',
        requiresArg: true,
        describe: 'off and on: the name of the node once more',
      })
      .option('with', {
        type: 'string',
        requiresArg: true,
        describe: 'off and on: only this driver (pve, ssh, shelly …)',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'confirm: you have seen it, although its plug or BMC says on',
      })
      .option('force', {
        type: 'boolean',
        default: false,
        describe: 'on: even if the node would get quorum alone with outdated configs',
      })
      .option('keep-power', {
        type: 'boolean',
        default: false,
        describe: 'on: for repairs; do not cut the power again if a node of a pair would start old copies',
      })
      .example('$0 fence status', 'what every configured driver reads')
      .example('$0 fence test pve1', 'would its fences work? Switches nothing')
      .example('$0 fence confirm pve1', 'confirm that pve1 is off and will stay off')
      .example('$0 fence off pve1 --dry-run', 'what would go down, and which drivers would be tried')
      .example('$0 fence off pve1 --yes pve1', 'power it off, whatever runs on it'),
  run: (args, invocation) => runFence(args, invocation),
});
