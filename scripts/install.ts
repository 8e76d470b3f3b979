import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { SERVICE_USER } from '../lib/features/setup/install/users.ts';
import { kindFlags } from '../lib/features/setup/cli/service-kind.ts';
import { runInstall } from '../lib/features/setup/cli/install.ts';

export const install = defineCommand({
  flags: (y) =>
    kindFlags(commonFlags(y))
      .option('user', {
        type: 'string',
        requiresArg: true,
        describe: `who runs it [whom the state belongs to; else ${SERVICE_USER}, who is made]`,
      })
      .option('every', {
        type: 'string',
        requiresArg: true,
        describe:
          'how often it looks: 10s, or 1m. Default: as now, or as often as the shortest `interval` of the inventory',
      })
      .option('print', {
        type: 'boolean',
        default: false,
        describe: 'print what would be written, and write nothing',
      })
      .example('$0 install', 'from now on it looks by itself')
      .example('$0 install --cron --print', 'what would go into /etc/cron.d'),
  run: (args, invocation) => runInstall(args, invocation),
});
