import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runForget } from '../lib/cli/commands/forget.ts';
import { runIfMain } from './run-if-main.ts';

export const forgetCommand = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('name', { type: 'string', demandOption: true, describe: 'the guest' })
      .example('$0 forget dns --dry-run', 'list the copies, and what would keep them stopped')
      .epilogue(
        'This changes nothing in the cluster. Until you run it, ProxWarden keeps the old copies of a removed guest stopped.',
      ),
  run: (args, invocation) => runForget(args, invocation),
});

runIfMain(import.meta.url);
