import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { runBackup } from '../lib/cli/commands/backup.ts';

export const backup = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('action', {
        type: 'string',
        default: 'create',
        describe: 'create (may be left out), list, prune, protect, or unprotect',
      })
      .positional('names', { type: 'string', array: true, default: [] as string[], describe: 'guests' })
      .option('volid', { type: 'string', requiresArg: true, describe: 'the backup to protect or unprotect' })
      .option('all', {
        type: 'boolean',
        default: false,
        describe: 'prune: also backups that your own jobs made, by the same policy',
      })
      .example('$0 backup dns', 'vzdump now, wait, verify that the archive exists')
      .example(
        '$0 backup list dns',
        'all its backups: which one a failover would use, and why not the others',
      )
      .example(
        '$0 backup prune --dry-run',
        'what backup.keep of the inventory would remove, and why not the rest',
      )
      .example(
        '$0 backup protect dns --volid nas:backup/vzdump-lxc-101-….tar.zst',
        'keep it from being pruned',
      ),
  run: (args, invocation) => runBackup(args, invocation),
});
