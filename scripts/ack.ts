import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runAck } from '../lib/cli/commands/ack.ts';
import { runIfMain } from './run-if-main.ts';

export const ack = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('name', { type: 'string', describe: 'the guest that ProxWarden may act on again' })
      .option('fenced', {
        type: 'string',
        requiresArg: true,
        describe: 'confirm that this node is powered off; the same as `fence confirm NODE`',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'with --fenced: accept the confirmation although the plug or BMC reports on',
      })
      .option('forget-copy', {
        type: 'boolean',
        default: false,
        describe:
          'forget the copy that ProxWarden has on record. Use this if you have deleted that copy, and the guest runs elsewhere',
      })
      .example('$0 ack dns', 'after you have fixed the problem that `status` shows')
      .example('$0 ack --fenced pve1', 'confirm that pve1 is off and will stay off')
      .epilogue(
        'This resets the counts of failed polls and of failovers. A guest that was in the error state can fail over again at once, without a cooldown.',
      ),
  run: (args, invocation) => runAck(args, invocation),
});

runIfMain(import.meta.url);
