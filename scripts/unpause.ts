import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { runUnpause } from '../lib/cli/commands/unpause.ts';

export const unpause = defineCommand({
  flags: (y) =>
    commonFlags(y).example('$0 unpause', 'the next runs count from zero, so nothing happens at once'),
  run: (args, invocation) => runUnpause(args, invocation),
});
