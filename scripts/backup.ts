import { commonFlags, dryRunFlag } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runBackup } from '../lib/cli/commands/backup.ts';

export const backup = defineCommand({
  flags: (y) =>
    dryRunFlag(commonFlags(y))
      .positional('action', {
        type: 'string',
        default: 'create',
        describe: 'create (the default), list, prune, protect or unprotect',
      })
      .positional('names', { type: 'string', array: true, default: [] as string[], describe: 'guests' })
      .option('volid', { type: 'string', requiresArg: true, describe: 'the backup to protect or unprotect' })
      .option('all', {
        type: 'boolean',
        default: false,
        describe:
          'with list: inspect and show all backups. With prune: also apply `backup.keep` to the backups that your own jobs have made',
      })
      .example('$0 backup dns', 'run vzdump, and verify that the archive exists')
      .example('$0 backup list dns', 'show which backup a failover would use, and why it rejects the others')
      .example('$0 backup prune --dry-run', 'show which backups `backup.keep` would remove')
      .example(
        '$0 backup protect dns --volid nas:backup/vzdump-lxc-101-….tar.zst',
        'protect a backup from pruning',
      ),
  run: (args, invocation) => runBackup(args, invocation),
});
