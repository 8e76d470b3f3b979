import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runUnpause } from '../lib/cli/commands/unpause.ts';
import { runIfMain } from './run-if-main.ts';

export const unpause = defineCommand({
  flags: (y) =>
    commonFlags(y).example('$0 unpause', 'resume automatic actions; failure counts restart at zero'),
  run: (args, invocation) => runUnpause(args, invocation),
});

runIfMain(import.meta.url);
