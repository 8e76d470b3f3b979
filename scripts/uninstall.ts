import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { kindFlags } from '../lib/features/setup/cli/service-kind.ts';
import { runUninstall } from '../lib/features/setup/cli/uninstall.ts';

export const uninstall = defineCommand({
  flags: (y) =>
    kindFlags(commonFlags(y))
      .option('cluster', {
        type: 'string',
        describe:
          'instead, take away what `init` has made in this cluster: user, token, roles, pool, boot hold, start delay',
      })
      .option('password-file', {
        type: 'string',
        requiresArg: true,
        describe: "--cluster: root's password: a file of mode 0600, or - for stdin",
      })
      .option('yes', { type: 'boolean', default: false, describe: '--cluster: do not ask' })
      .example('$0 uninstall', 'an operation under way goes on to its end')
      .example('$0 uninstall --cluster home', 'the last step, when nothing of it is left there'),
  run: (args, invocation) => runUninstall(args, invocation),
});
