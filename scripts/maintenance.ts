import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runMaintenance } from '../lib/cli/commands/maintenance.ts';
import { runIfMain } from './run-if-main.ts';

export const maintenance = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('action', {
        type: 'string',
        default: '',
        describe: 'begin (the default), list or end',
      })
      .positional('names', { type: 'string', array: true, default: [] as string[], describe: 'guests' })
      .option('node', { type: 'string', requiresArg: true, describe: 'a node, or CLUSTER/NODE' })
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'end automatically after this long, for example 2h',
      })
      .option('until', {
        type: 'string',
        requiresArg: true,
        describe: 'end at this time, for example 06:00 or 2026-12-01T06:00',
      })
      .option('reason', {
        type: 'string',
        requiresArg: true,
        default: '',
        describe: 'a reason, shown to other operators',
      })
      .example('$0 maintenance db --for 2h --reason "new disk"', 'check db, but take no action if it is down')
      .example('$0 maintenance --node pve1 --until 06:00', 'before you update or reboot pve1')
      .example('$0 maintenance end db', 'protect db again, and reset its failure count')
      .epilogue(
        [
          'A guest in maintenance is checked, but its failures are not counted and cause no action. The same applies to all guests of a node in maintenance. ProxWarden does not restore to such a node, power it off or reboot it.',
          'The maintenance mode of Proxmox VE (ha-manager crm-command node-maintenance enable NODE) has the same effect, with no end time.',
          'Explicit commands such as `failover NAME --planned` still work, and old originals are still kept stopped.',
        ].join('\n\n'),
      ),
  run: (args, invocation) => runMaintenance(args, invocation),
});

runIfMain(import.meta.url);
