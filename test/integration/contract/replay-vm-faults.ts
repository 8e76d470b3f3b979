/** Recordings of virtual machines whose node fails or is disconnected, whose workers end early, or that ignore commands. */

import { CRM } from './replay-nine.ts';
import {
  vm,
  SPECIAL,
  CLEANED,
  MACHINE,
  NOT_KILLED,
  VMS,
  rightsOf,
  world,
  auth,
  shells,
  together,
  paced,
  saved,
  copyOf201,
  CUT,
} from './replay-vm-world.ts';
import { at, moveConfig } from './replay-world.ts';
import type { Part } from './replay.ts';

const DEATH = at('6B2C73FC');
export const vmDeath: Part = {
  files: ['vm/10-node-death-and-guard'],
  start: DEATH,
  world: world(rightsOf(VMS), { backups: [saved(DEATH, 203, '2026-12-24T01:12:17Z')] }),
  auth,
  before: {
    '[T+51.2s] pve3: power cut': async (replay) => {
      replay.lab.kill('pve3');
      await replay.pass(15);
    },
    '[T+364.1s] ha status after 5 minutes': (replay) => replay.pass(280),
    '[T+365.6s] pve3: power is back': async (replay) => {
      replay.lab.revive('pve3');
      await replay.pass(110);
    },
  },
  skip: [[/ha status/, CRM]],
};

const PARTED = at('6B2C777F');
export const vmPartition: Part = {
  files: ['vm/20-guard-and-partition'],
  start: PARTED,
  world: world(rightsOf(VMS)),
  auth,
  before: {
    '[T+20.0s] pve3: network cut': async (replay) => {
      replay.lab.cut('pve3');
      await replay.pass(14);
    },
    '[T+47.3s] healed after seconds': async (replay) => {
      replay.lab.mendNetwork('pve3');
      await replay.pass(78);
    },
  },
  skip: [[/ha status/, CRM]],
};

const ABORTED = at('6B2C7510');
const ABORTS = ['vm/12-aborted-backup-and-restore', 'vm/13-aborted-backup-EFI-TPM'] as const;
export const vmAborted: Part = {
  files: ABORTS,
  start: ABORTED,
  speed: 1,
  world: world(rightsOf(VMS), {
    vms: [vm(201, 'pve1'), copyOf201(905, 'pve2')],
    // How long QEMU took to start there without KVM.
    startSeconds: 7,
    backups: [saved(ABORTED, 201, '2026-12-24T01:12:15Z')],
  }),
  auth,
  before: together(paced(ABORTS[0], ABORTED), paced(ABORTS[1], at('6B2C7554')), {
    '[T+11.2s] 905 after its worker was killed': ({ lab }) => lab.killWorker('qmrestore', 905),
  }),
  skip: [
    [/restore by force over 905.*(final|log)$/, 'read before the lab kills that worker'],
    [/the same again|its worker was killed$|20 s later|(stop|start) by token/, NOT_KILLED],
    [/13-.*(T\+66\.\ds\] (netstat|201)|another backup|after qm unlock)/, NOT_KILLED],
    [/EFI disk, TPM state/, SPECIAL],
  ],
};

const KILLED = at('6B2C75D3');
const KILLS = ['vm/14-EFI-TPM-killed-backup'] as const;
export const vmKilled: Part = {
  files: KILLS,
  start: KILLED,
  speed: 1,
  world: world(rightsOf(VMS), { vms: [vm(201, 'pve1')] }),
  auth,
  before: together(paced(KILLS[0], KILLED), shells({}, KILLS), {
    '[T+17.3s, took 1.1s] pve1# kill -9 of its worker': ({ lab }) => lab.killWorker('vzdump', 201),
  }),
  skip: [[/: (\[T\+\d\.\ds\] )?(backup: stopped; )?EFI disk/, SPECIAL]],
};

const MUTE = at('6B2C786E');
const MUTES = ['vm/22-overrule-crash-reset-reboot', 'vm/23-hung-QEMU'] as const;
export const vmMute: Part = {
  files: MUTES,
  start: MUTE,
  speed: 1,
  world: world(rightsOf(VMS), {
    vms: [vm(203, 'pve3'), vm(204, 'pve3', { running: true, hostname: 'vm203', description: 'guest 203' })],
  }),
  auth,
  before: together(paced(MUTES[0], MUTE), paced(MUTES[1], at('6B2C78EB') - 3), {
    '[T+63.2s, took 0.3s] pve3# kill -9 917': ({ lab }) => lab.crash(950),
    '[T+77.2s, took 0.7s] pve3# QEMU hangs (kill -STOP)': ({ lab }) => lab.hangVm(950),
  }),
  skip: [[/stop of it|does not obey, timeout 5: /, CLEANED]],
};

const MOVED = at('6B2C7B04');
export const vmMoved: Part = {
  files: ['vm/26-moved-config-and-no-quorum'],
  start: MOVED,
  world: world(rightsOf(VMS), {
    vms: [vm(201, 'pve1'), vm(203, 'pve3'), vm(204, 'pve3', { hostname: 'vm203', description: 'guest 203' })],
    backups: [saved(MOVED, 203, '2026-12-24T01:12:17Z')],
  }),
  auth,
  before: {
    '[T+21.1s] pve3: power cut': async (replay) => {
      replay.lab.kill('pve3');
      await replay.pass(10);
    },
    "[T+31.1s, took 0.3s] pve1# the dead node's 204.conf is moved to pve1": (replay) =>
      moveConfig(replay, 204, 'pve3', 'pve1', 'qemu'),
    '[T+37.7s] pve2: power cut, no quorum left': async (replay) => {
      replay.lab.kill('pve2');
      await replay.pass(12);
    },
  },
  skip: [],
};

const CUT_SHORT = at('6B2C7689') - 1;
const CUT_FILE = 'vm/16-node-dies-in-mid-restore-and-mid-backup';
export const vmCutShort: Part = {
  files: [CUT_FILE],
  start: CUT_SHORT,
  speed: 1,
  world: world(rightsOf([...VMS, 'VM.Config.Network']), {
    vms: [
      vm(201, 'pve1'),
      copyOf201(901, 'pve2', { onboot: false }),
      copyOf201(902, 'pve2', { memoryMiB: 200, config: CUT }),
    ],
    backups: [saved(CUT_SHORT, 201, '2026-12-24T01:12:15Z')],
  }),
  auth,
  before: together(paced(CUT_FILE, CUT_SHORT), {
    '[T+77.2s] pve2: power cut': ({ lab }) => lab.kill('pve2'),
    '[T+90.2s] pve2: power is back': ({ lab }) => lab.revive('pve2'),
  }),
  skip: [
    [/boots from the network|link on|stop 912/, SPECIAL],
    [/start 930/, MACHINE],
  ],
};
