import { commonFlags, dryRunFlag, toList } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runCleanup } from '../lib/cli/commands/cleanup.ts';
import { runIfMain } from './run-if-main.ts';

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
        describe:
          'delete the old copies on this node, and all old copies of the guests that have it as their home node',
      })
      .option('vmid', {
        type: 'number',
        array: true,
        describe: 'delete only the copies with these vmids',
      })
      .option('now', {
        type: 'boolean',
        default: false,
        describe: 'do not wait until the current copy is seven days old',
      })
      .option('backups', {
        type: 'boolean',
        default: false,
        describe: "also delete ProxWarden's archives of deleted copies that no job prunes",
      })
      .option('accept-loss', {
        type: 'string',
        requiresArg: true,
        coerce: toList,
        describe:
          'also delete data that exists only on an old copy. List the names that the refusal shows, separated by commas',
      })
      .option('yes', {
        type: 'string',
        requiresArg: true,
        coerce: toList,
        describe:
          'do not ask for confirmation. The value must repeat the names of the guests (db,web) or of the node',
      })
      .example('$0 cleanup dns --dry-run', 'show what would be deleted, and how to inspect it first')
      .example('$0 cleanup dns --yes dns', 'delete the old copies, including the original')
      .example('$0 cleanup --node pve1 --now', 'clean up on the day of the failback')
      .epilogue(
        'The current copy must pass its checks, have a usable backup and, without --now, be seven days old. This command also removes the protection from the archive that a failback kept of the original. It never deletes the current copy, a backup that a job made, a disk that another guest uses, or a copy that is running, locked, protected or managed by HA.',
      ),
  run: (args, invocation) => runCleanup(args, invocation),
});

runIfMain(import.meta.url);
