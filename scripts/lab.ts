import { join } from 'node:path';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { ACTIONS, EXAMPLE, runLab } from '../lib/lab/cli/lab.ts';
import { DEFAULT_PVE } from '../lib/lab/release.ts';
import { runIfMain } from './run-if-main.ts';

export const lab = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('action', { choices: ACTIONS, demandOption: true, describe: 'what to do' })
      .positional('name', {
        type: 'string',
        describe:
          'a node, a guest (web@pve1 with break), `qdevice`, a storage (fill, drain, mount, unmount; nas@pve1 for one node), or a volid (verify, spoil)',
      })
      .option('nodes', {
        type: 'number',
        requiresArg: true,
        describe: 'with up: the number of nodes, 2 to 8 [3; 2 with --standalone or --qdevice]',
      })
      .option('standalone', { type: 'boolean', describe: 'with up: stand-alone nodes instead of a cluster' })
      .option('mutual', {
        type: 'boolean',
        describe: 'with up: two stand-alone nodes that each run ProxWarden and keep the backups of the other',
      })
      .option('qdevice', {
        type: 'boolean',
        describe: 'with up: add a QDevice, so that one of two nodes keeps quorum when the other fails',
      })
      .option('pbs', {
        type: 'boolean',
        describe: 'with up: store backups on a Proxmox Backup Server instead of a NAS',
      })
      .option('speed', {
        type: 'number',
        default: 1,
        requiresArg: true,
        describe: 'with up: speed up the simulation by this factor',
      })
      .option('start-seconds', {
        type: 'number',
        requiresArg: true,
        describe: 'with up: the seconds that a guest takes to start, such as 20 on a busy node [1.5]',
      })
      .option('background', {
        type: 'boolean',
        default: false,
        describe: 'with up: return once the lab is running; stop it with `lab down`',
      })
      .option('inventory', {
        type: 'string',
        requiresArg: true,
        describe: `the lab's inventory directory; up creates the inventory if it is missing [$PROXWARDEN_INVENTORY, else ${EXAMPLE}]`,
      })
      .option('port-base', {
        type: 'number',
        requiresArg: true,
        describe: 'with up, for a new inventory: the first port that the lab listens on [18000]',
      })
      .option('pve', {
        choices: [8, 9] as const,
        default: DEFAULT_PVE,
        requiresArg: true,
        describe: 'with up: the Proxmox VE version to simulate (8.4 or 9.1)',
      })
      .example('$0 lab up --background', 'start the lab, then run the export line that it prints')
      .example('$0 lab up --nodes 2 --qdevice', 'simulate two nodes and a QDevice')
      .example('$0 lab kill pve1', 'crash pve1, while its plug stays on; undo with revive')
      .example('$0 lab reboot pve1', 'shut down its guests, then reboot pve1; shutdown leaves it off')
      .example('$0 lab cut pve2', 'disconnect pve2 from the network while it keeps running; undo with fix')
      .example('$0 lab expect-one pve2', 'run `pvecm expected 1` on pve2, so that it has quorum alone')
      .example('$0 lab hang pve2', 'make its API accept connections but never respond; undo with fix')
      .example('$0 lab fix pve2', 'undo cut and hang (aliases: mend, mend-network)')
      .example('$0 lab break web', 'make its services fail, even after a restart; undo with fix')
      .example('$0 lab break web@pve1', 'make them fail only on pve1, so that a move cures them')
      .example('$0 lab stop-by-hand web', 'stop a guest as in the web interface; undo with start-by-hand')
      .example('$0 lab spoil VOLID', 'with --pbs: mark a backup as failed verification; undo with verify')
      .example('$0 lab fill nas', 'fill a storage; undo with drain')
      .example('$0 lab unmount nas@pve2', 'make the storage unreachable from pve2; undo with mount'),
  run: (args, invocation) => runLab(args, invocation, join(import.meta.dirname, '..')),
});

runIfMain(import.meta.url);
