import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { runCleanup } from '../lib/cli/commands/cleanup.ts';

export const cleanup = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('name', { type: 'string', demandOption: true, describe: 'the guest' })
      .option('vmid', {
        type: 'number',
        array: true,
        describe: 'delete only these',
      })
      .option('yes', {
        type: 'string',
        requiresArg: true,
        describe: 'the name once more, instead of typing it when asked',
      })
      .example('$0 cleanup dns --dry-run', 'what would be deleted, and how to look into it first')
      .example('$0 cleanup dns --yes dns', 'delete the older copies, the original among them')
      .epilogue(
        'Only with a usable backup of the current copy, which must have been current for seven days and answer now. Never the current copy, never a backup, nothing that runs, is locked, protected or under HA, and no disk that another copy uses.',
      ),
  run: (args, invocation) => runCleanup(args, invocation),
});
