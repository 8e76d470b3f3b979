import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runAdopt } from '../lib/cli/commands/adopt.ts';
import { runIfMain } from './run-if-main.ts';

export const adopt = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('name', { type: 'string', demandOption: true, describe: 'the guest in the inventory' })
      .positional('vmid', {
        type: 'string',
        demandOption: true,
        describe: 'the vmid of the container or VM to protect under this name',
      })
      .option('cluster', {
        type: 'string',
        requiresArg: true,
        describe: "the cluster or stand-alone node of that vmid, if it is not the guest's own",
      })
      .option('yes', {
        type: 'boolean',
        default: false,
        describe: 'adopt the guest even if its name, addresses and MAC addresses all differ',
      })
      .example(
        '$0 adopt dns 101',
        'protect 101 as dns, after you have replaced its network card, or gone back to the original',
      )
      .epilogue('Nothing is started, stopped or deleted. The other copies are kept stopped from then on.'),
  run: (args, invocation) => runAdopt(args, invocation),
});

runIfMain(import.meta.url);
