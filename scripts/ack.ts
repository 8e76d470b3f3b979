import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { runAck } from '../lib/cli/commands/ack.ts';

export const ack = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('name', { type: 'string', describe: 'the guest that ProxWarden may act on again' })
      .option('fenced', {
        type: 'string',
        requiresArg: true,
        describe: 'instead: you have seen that this node is off, as `fence confirm NODE`',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'with --fenced: you have seen it, although its plug or BMC says on',
      })
      .option('forget-copy', {
        type: 'boolean',
        default: false,
        describe: 'you have deleted the copy that ProxWarden remembers; the guest lives elsewhere',
      })
      .example('$0 ack dns', 'after you have mended what `status` shows')
      .example('$0 ack --fenced pve1', 'you have looked: pve1 is off, and stays off')
      .epilogue('Failures and failovers are counted from zero, and after an error there is no cooldown.'),
  run: (args, invocation) => runAck(args, invocation),
});
