import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runFence } from '../lib/cli/commands/fence.ts';
import { runIfMain } from './run-if-main.ts';

export const fence = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('action', {
        choices: ['status', 'test', 'confirm', 'off', 'on', 'disarm', 'arm'] as const,
        demandOption: true,
        describe:
          '`status` and `test` read the fence devices. `confirm` records that you have verified that the node is off. `off` and `on` switch its power. `disarm` and `arm` switch the HA watchdogs',
      })
      .positional('node', {
        type: 'string',
        describe: 'the node, or CLUSTER/NODE; with disarm or arm, the cluster',
      })
      .option('yes', {
        type: 'string',
        requiresArg: true,
        describe:
          'do not ask for confirmation. The value must repeat the name of the node (off, on) or of the cluster (disarm)',
      })
      .option('with', {
        type: 'string',
        requiresArg: true,
        describe: 'with off or on: use only this driver (pve, ssh, shelly …)',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'with confirm: accept the confirmation although the plug or BMC reports on',
      })
      .option('force', {
        type: 'boolean',
        default: false,
        describe:
          'with on: proceed even if the node has missed a failover and would get quorum alone, so that it could start old copies',
      })
      .option('keep-power', {
        type: 'boolean',
        default: false,
        describe:
          'with on: do not cut the power again if a stand-alone node is about to start old copies. Unplug its network cable first',
      })
      .example('$0 fence status', 'show the power state that each fence device reports')
      .example('$0 fence test pve1', 'test the fence devices of pve1 without switching them')
      .example('$0 fence disarm', 'keep the HA watchdogs from resetting nodes during network work')
      .example('$0 fence confirm pve1', 'confirm that pve1 is off and will stay off')
      .example(
        '$0 fence off pve1 --dry-run',
        'show which guests would go down, and which drivers would be tried',
      )
      .example('$0 fence off pve1', 'list the guests that run on pve1, ask, and power it off'),
  run: (args, invocation) => runFence(args, invocation),
});

runIfMain(import.meta.url);
