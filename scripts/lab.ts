import { join } from 'node:path';
import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { ACTIONS, EXAMPLE, runLab } from '../lib/lab/cli/lab.ts';
import { DEFAULT_PVE } from '../lib/lab/release.ts';

export const lab = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('action', { choices: ACTIONS, demandOption: true, describe: 'what to do' })
      .positional('name', {
        type: 'string',
        describe:
          'a node, a guest, a storage (fill, drain, mount, unmount; nas@pve1: from one node), a volid (verify, spoil), `qdevice`',
      })
      .option('nodes', {
        type: 'number',
        requiresArg: true,
        describe: 'up: how many nodes, 2 to 8 [3; 2 with --standalone or --qdevice]',
      })
      .option('standalone', { type: 'boolean', describe: 'up: the nodes are no cluster, each is alone' })
      .option('qdevice', {
        type: 'boolean',
        describe: 'up: a third vote that is no node, for two nodes that are to go on when one dies',
      })
      .option('pbs', {
        type: 'boolean',
        describe: 'up: the backups are on a Proxmox Backup Server, not on a NAS',
      })
      .option('speed', {
        type: 'number',
        default: 1,
        requiresArg: true,
        describe: 'up: everything that takes time in the lab is so many times faster',
      })
      .option('start-seconds', {
        type: 'number',
        requiresArg: true,
        describe: 'up: how long a guest takes to start; 20 on a busy node [1.5]',
      })
      .option('background', {
        type: 'boolean',
        default: false,
        describe: 'up: return when it runs; `lab down` ends it',
      })
      .option('inventory', {
        type: 'string',
        requiresArg: true,
        describe: `folder of the lab's inventory; up makes one where there is none [$PROXWARDEN_INVENTORY, else ${EXAMPLE}]`,
      })
      .option('port-base', {
        type: 'number',
        requiresArg: true,
        describe: 'up, for a new inventory: the lab listens on ports from this one on [18000]',
      })
      .option('pve', {
        choices: [8, 9] as const,
        default: DEFAULT_PVE,
        requiresArg: true,
        describe: 'up: the Proxmox VE that it speaks, 8.4 or 9.1',
      })
      .example('$0 lab up --background', 'then type the export line that it shows')
      .example('$0 lab up --nodes 2 --qdevice', 'what would your hardware do? Try it before you buy it')
      .example('$0 lab kill pve1', 'power loss; revive brings the node back')
      .example('$0 lab reboot pve1', 'by a person: its guests are shut down first; shutdown leaves it off')
      .example('$0 lab cut pve2', 'network only: the node lives on, unseen; mend brings it back')
      .example(
        '$0 lab expect-one pve2',
        'root types `pvecm expected 1` there: one of two nodes goes on alone',
      )
      .example('$0 lab hang pve2', 'its API accepts and never answers; mend ends it')
      .example('$0 lab break web', "a guest's service hangs while it runs; mend ends it")
      .example('$0 lab fill nas', 'a storage is full; drain ends it')
      .example('$0 lab unmount nas@pve2', 'pve2 no longer reaches the storage; mount ends it'),
  run: (args, invocation) => runLab(args, invocation, join(import.meta.dirname, '..')),
});
