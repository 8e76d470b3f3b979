import { commonFlags, dryRunFlag, toList } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runCleanup } from '../lib/cli/commands/cleanup.ts';

export const cleanup = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('names', {
        type: 'string',
        array: true,
        default: [] as string[],
        describe: 'one or more guests',
      })
      .option('node', {
        type: 'string',
        requiresArg: true,
        describe: 'the old copies on this node, and those of the guests whose home it is',
      })
      .option('vmid', {
        type: 'number',
        array: true,
        describe: 'delete only the copies with these vmids',
      })
      .option('now', { type: 'boolean', default: false, describe: 'skip the seven-day wait' })
      .option('backups', {
        type: 'boolean',
        default: false,
        describe: "also delete ProxWarden's backups of deleted temporary vmids",
      })
      .option('accept-loss', {
        type: 'string',
        requiresArg: true,
        coerce: toList,
        describe: 'the unique data that may be deleted, by name and separated by commas',
      })
      .option('yes', {
        type: 'string',
        requiresArg: true,
        coerce: toList,
        describe: 'repeat the names (db,web) or the node to skip the confirmation prompt',
      })
      .example('$0 cleanup dns --dry-run', 'show what would be deleted, and how to inspect it first')
      .example('$0 cleanup dns --yes dns', 'delete the old copies, including the original')
      .example('$0 cleanup --node pve1 --now', 'clean up on the day of the failback')
      .epilogue(
        'The current copy must pass its checks, have a usable backup and, without --now, be seven days old. This command also removes the protection from the archive that a failback kept of the original. It never deletes the current copy, a backup that a job made, a disk that another guest uses, or a copy that is running, locked, protected or managed by HA.',
      ),
  run: (args, invocation) => runCleanup(args, invocation),
});
