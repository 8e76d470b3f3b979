/** Recordings of virtual machines: status, backup, restore, permissions, devices. */

import {
  vm,
  CLEANED,
  MACHINE,
  MADE,
  VMS,
  rightsOf,
  world,
  auth,
  shells,
  saved,
  copyOf201,
  CUT,
} from './replay-vm-world.ts';
import { at, moveConfig } from './replay-world.ts';
import type { Part } from './replay.ts';

/** The first VM as it was created, before a shell added a serial console. */
const NEW = { config: { tablet: '', vga: '' } };

export const vmBasics: Part = {
  files: ['vm/01-basics'],
  start: at('6B2C7063') + 8,
  world: world(rightsOf(VMS), {
    vms: [vm(201, 'pve1', NEW), vm(202, 'pve2', NEW), vm(203, 'pve3', NEW)],
  }),
  auth,
  skip: [
    [/create VM/, MADE],
    [/cluster\/resources/, 'the third node had not reported its new VM yet'],
    [/start 201/, MACHINE],
  ],
};

export const vmBackups: Part = {
  files: ['vm/02-running', 'vm/03-backup'],
  start: at('6B2C70FB') - 100,
  world: world(rightsOf(VMS), {
    vms: [
      vm(201, 'pve1', { running: true }),
      vm(202, 'pve2'),
      vm(203, 'pve3', { config: { tablet: '', vga: '' } }),
    ],
  }),
  auth,
  skip: [],
};

const RESTORES = [
  'vm/04-restore',
  'vm/05-restore-options-dangers',
  'vm/06-isolated-copy-agent',
  'vm/07-shutdown-stop-crash',
  'vm/09-hibernation-and-locks',
];
const RESTORED = at('6B2C7185');
const RIGHTS = rightsOf(VMS);
export const vmRestores: Part = {
  files: RESTORES,
  start: RESTORED,
  world: world(RIGHTS, {
    backups: [
      saved(RESTORED, 201, '2026-12-24T01:12:15Z', { protected: true, notes: 'pw vm201' }),
      // A shell created these between the two recorded files.
      saved(RESTORED, 201, '2026-12-20T01:00:00Z', { truncated: true }),
      saved(RESTORED, 201, '2026-12-20T02:00:00Z', { truncated: 'header' }),
      saved(RESTORED, 201, '2026-12-20T03:00:00Z', { truncated: 'header' }),
    ],
  }),
  auth,
  before: {
    ...shells(RIGHTS, RESTORES),
    '[T+108.2s] 903 afterwards': ({ lab }) => lab.crash(903),
    '[T+150.9s] 202 after kill -9 of its process': ({ lab }) => lab.crash(202),
  },
  skip: [
    [/: .*backups$/, 'lists archives that were created later in a shell'],
    [
      /random bytes, force: task\/log/,
      'random bytes as an archive; the lab simulates only truncated archives',
    ],
    [/start 904/, MACHINE],
    [/shutdown with an agent/, 'a guest that ignored its agent’s shutdown request'],
    [/of a hung (agent|guest)/, 'an agent that was stopped in a shell during the call'],
    [/-crash: (stop|start 202 again): /, CLEANED],
  ],
};

const STANDBY = at('6B2C74A3');
export const vmStandby: Part = {
  files: ['vm/11-standby-agent-shutdown-stop-mode'],
  start: STANDBY,
  world: world(rightsOf([...VMS, 'VM.Config.Network']), {
    vms: [
      vm(201, 'pve1', { running: true }),
      copyOf201(902, 'pve2', { running: true, onboot: false, config: CUT }),
    ],
  }),
  auth,
  skip: [],
};

const GRANTED = at('6B2C77A1');
const GRANTS = ['vm/21-privileges'];
const CHANGED = rightsOf(VMS);
export const vmRights: Part = {
  files: GRANTS,
  start: GRANTED,
  world: world(CHANGED, {
    vms: [vm(201, 'pve1')],
    backups: [saved(GRANTED, 201, '2026-12-24T01:12:15Z')],
    pools: ['pwcopies'],
  }),
  auth,
  before: shells(CHANGED, GRANTS),
  skip: [[/vzdump: task\/log/, 'since 9.2 a job logs its start before privileges are checked']],
};

/** VM 210, whose disks were created by a shell. */
const BARE = {
  hostname: 'special',
  memoryMiB: 96,
  diskMiB: 10,
  tags: [],
  description: '',
  agent: false,
  mac: 'BC:24:11:00:02:10',
  config: {
    onboot: '',
    cores: '',
    ostype: '',
    meta: 'creation-qemu=10.2.2,ctime=1798075172',
    scsi0: 'local:210/vm-210-disk-1.raw,size=10486K',
  },
};

const DEVICES = at('6B2C7419') - 1;
const DEVICE_FILES = ['vm/08-special-disks-and-devices'] as const;
export const vmDevices: Part = {
  files: DEVICE_FILES,
  start: DEVICES,
  world: world(rightsOf(VMS), {
    vms: [
      copyOf201(901, 'pve2'),
      // The ISO is on the VM's node.
      vm(211, 'pve1', { config: { ide2: 'local:iso/tiny.iso,media=cdrom' } }),
      vm(210, 'pve1', {
        ...BARE,
        config: {
          ...BARE.config,
          scsi1: 'local:210/vm-210-disk-2.raw,backup=0,size=10486K',
          unused0: 'local:210/vm-210-disk-0.raw',
          virtio2: 'local:210/vm-210-disk-3.qcow2,size=10486K',
        },
      }),
    ],
  }),
  auth,
  before: shells({}, DEVICE_FILES),
  skip: [[/EFI disk, TPM state/, MACHINE]],
};

const RESTARTED = at('6B2C7616') - 1;
export const vmRestarted: Part = {
  files: ['vm/15-EFI-lock-after-restart-orphan-machine'],
  start: RESTARTED,
  world: world(rightsOf([...VMS, 'VM.Config.Network']), {
    vms: [
      copyOf201(902, 'pve2', { running: true, memoryMiB: 200 }),
      vm(210, 'pve1', {
        ...BARE,
        config: {
          ...BARE.config,
          bios: 'ovmf',
          efidisk0: 'local:210/vm-210-disk-6.raw,efitype=4m,size=528K',
        },
      }),
      vm(912, 'pve2', { config: { machine: 'pc-i440fx-11.0' } }),
      vm(921, 'pve2', { config: { net0: 'virtio=BC:24:11:00:02:01,bridge=vmbr9' } }),
    ],
  }),
  auth,
  before: {
    // The cleanup after the first run delays this call.
    '[T+67.8s] PUT config after that start: [asked, answered, status]': (replay) => replay.pass(40),
    '[T+85.9s] netstat': (replay) => moveConfig(replay, 902, 'pve2', null, 'qemu'),
    '[T+97.0s] 902 with its config back': (replay) => {
      moveConfig(replay, 902, null, 'pve2', 'qemu');
      replay.lab.crash(902);
    },
  },
  skip: [[/cpu: host/, MACHINE]],
};
