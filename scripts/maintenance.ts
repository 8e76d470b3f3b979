import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { runMaintenance } from '../lib/cli/commands/maintenance.ts';

export const maintenance = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('action', {
        type: 'string',
        default: '',
        describe: 'begin (may be left out), list, or end',
      })
      .positional('names', { type: 'string', array: true, default: [] as string[], describe: 'guests' })
      .option('node', { type: 'string', requiresArg: true, describe: 'a node, or CLUSTER/NODE' })
      .option('for', {
        type: 'string',
        requiresArg: true,
        describe: 'how long, for example 2h; then it ends by itself',
      })
      .option('until', {
        type: 'string',
        requiresArg: true,
        describe: 'until when: 06:00, or 2026-12-01T06:00',
      })
      .option('reason', {
        type: 'string',
        requiresArg: true,
        default: '',
        describe: 'why, for others to read',
      })
      .example(
        '$0 maintenance db --for 2h --reason "new disk"',
        'db may be down: it is watched, and left alone',
      )
      .example('$0 maintenance --node pve1 --until 06:00', 'pve1 is rebooted, opened, updated')
      .example('$0 maintenance end db', 'db is failed over again; its failures are counted from zero')
      .epilogue(
        [
          "A guest in maintenance is checked and shown, but its failures don't count, and ProxWarden leaves it alone. The same goes for all guests on a node in maintenance. Nothing is restored to such a node, and ProxWarden neither powers it off nor reboots it.",
          "Proxmox VE's own maintenance mode of a node (ha-manager crm-command node-maintenance enable NODE) counts as well, without an end.",
          'What you ask for by name (failover NAME --planned) is still done, and old originals are still kept down.',
        ].join('\n\n'),
      ),
  run: (args, invocation) => runMaintenance(args, invocation),
});
