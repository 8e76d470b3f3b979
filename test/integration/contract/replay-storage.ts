/** Recordings of LVM-thin, ZFS and replication, from Proxmox VE 9.2.11. */

import * as z from 'zod';
import { macOf } from '../../../lib/lab/build.ts';
import type { BackupSpec, ContainerSpec, StorageSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { TEMPLATE } from '../../../lib/lab/storage/storage.ts';
import { privilegesOf } from '../../../lib/model/cluster/roles.ts';
import { recorded } from './recordings.ts';
import { at, edit, moveConfig, ROOT } from './replay-world.ts';
import { TICKET, type Part, type Replay } from './replay.ts';

const DISKS = ['rootdir', 'images'];
const STORAGES: readonly StorageSpec[] = [
  { id: 'local', path: '/var/lib/vz', content: ['vztmpl', ...DISKS] },
  { id: 'nas', path: '/mnt/pve/nas', content: ['backup'], shared: true },
  { id: 'local-lvm', type: 'lvmthin', path: '', content: DISKS, sizeMiB: 400 },
  { id: 'local-zfs', type: 'zfspool', path: '', content: DISKS, sparse: true },
  { id: 'plain', type: 'zfspool', path: '', content: DISKS, sizeMiB: 300 },
  { id: 'small', type: 'zfspool', path: '', content: DISKS, sizeMiB: 20 },
];
const STORE = ['Datastore.Audit', 'Datastore.AllocateSpace'];
const NETWORK = { '/sdn/zones/localnetwork': ['SDN.Use'] };
const REPLICATE = 'Audit Allocate Clone Replicate PowerMgmt Config.Disk Config.Network Config.Options'.split(
  ' ',
);

const BY_ROOT = 'root-only storage, volume and snapshot calls that ProxWarden never makes';
const REPLICATION = 'replication runs and replicas: ProxWarden only lists the jobs';
const COMPRESSION = 'ZFS compression, which the lab does not simulate';
const BUSY = 'a volume that a stray process keeps busy, which the lab does not simulate';
const CHANGED_JOBS = 'replication jobs that calls outside the lab have changed';
const CUT_LOG = 'a log that was recorded only in part';
const TAR_ERRORS = 'lists each file that tar could not write; only the exit status is compared';

/** Epoch seconds of a time on the day of the recordings. */
function timeOf(time: string): number {
  return Date.parse(`2026-12-25T${time}Z`) / 1000;
}

/** `start`: the UPID time of the first task. Each backup is given by its vmid and the time in its name. */
function part(
  files: readonly string[],
  start: string,
  {
    saved = [],
    skip = [],
    before = {},
    ...world
  }: Partial<WorldSpec> &
    Pick<Partial<Part>, 'skip' | 'before'> & { saved?: readonly (readonly [number, string])[] },
): Part {
  const backups = saved.map(([vmid, time]): BackupSpec => {
    return { vmid, storage: 'nas', ageSeconds: at(start) - timeOf(time) };
  });
  return {
    files: files.map((file) => `storage/${file}`),
    start: at(start),
    world: {
      cluster: 'sta',
      version: '9.2.11',
      nodes: [1, 2, 3].map((index) => ({ name: `pve${index}`, ip: `10.77.0.1${index}` })),
      storages: STORAGES,
      users: [ROOT],
      tokens: [
        {
          id: 'proxwarden@pve!cli',
          secret: 'secret',
          privileges: {
            '/': ['Sys.Audit'],
            '/vms': privilegesOf('ProxWarden'),
            '/storage': STORE,
            ...NETWORK,
          },
        },
        {
          id: 'rep@pve!tk',
          secret: 'secret',
          privileges: { '/vms': REPLICATE.map((name) => `VM.${name}`), '/storage': STORE, ...NETWORK },
        },
      ],
      containers: [],
      backups,
      ...world,
    },
    names: { 'tiny.tar.gz': TEMPLATE },
    arrival: 'pve2',
    auth: (_, { token }) => (token === undefined ? TICKET : `PVEAPIToken=${token}=secret`),
    before,
    skip,
  };
}

function container(
  vmid: number,
  node: string,
  hostname: string,
  more: Partial<ContainerSpec> = {},
): ContainerSpec {
  const net0 = `name=eth0,bridge=vmbr0,hwaddr=${macOf(vmid)},ip=10.77.0.${vmid % 1000}/24,type=veth`;
  return {
    vmid,
    node,
    hostname,
    storage: 'local-zfs',
    memoryMiB: 64,
    diskMiB: 128,
    usedMiB: 3,
    running: true,
    ...more,
    config: { net0, swap: '512', ...more.config },
  };
}

/** CT 201 contains more than its size, since ZFS compresses its logs. */
const LOGS = container(201, 'pve3', 'logs', { diskMiB: 64, usedMiB: 155, running: false });
const NEIGHBOUR = container(301, 'pve2', 'neighbour', {
  storage: 'local-lvm',
  onboot: true,
  config: { net0: `name=eth0,bridge=vmbr0,hwaddr=${macOf(301)},ip=10.77.0.231/24,type=veth` },
});

/** Kills a restore's worker, and replaces the config's lock as root did. */
function killRestore(node: string, vmid: number): (replay: Replay) => Promise<void> {
  return async (replay) => {
    await replay.pass(0.4);
    replay.lab.killWorker('vzrestore', vmid);
    edit(replay, node, vmid, () => 'memory: 64\n');
  };
}

/** The recorded node had one CPU, and the lab's nodes have two. */
function oneCpu(node: string, vmid: number): (replay: Replay) => void {
  return (replay) => edit(replay, node, vmid, (text) => `cores: 1\n${text}`);
}

/** Adds a volume that root or a replication job has created. */
function addVolume({ lab }: Replay, node: string, volid: string, sizeMiB = 128): void {
  const [storage = '', vmid] = /^([^:]+):\w+-(\d+)-/.exec(volid)?.slice(1) ?? [];
  const content = { identity: volid, services: [], usedMiB: 3 };
  lab.storages.addDisk({ volid, storage, node, vmid: Number(vmid), sizeMiB, ctime: 0, content });
}

/** Repeats a backup that was not recorded, at the time in its name. */
function backUp(node: string, vmid: number, time: string): (replay: Replay) => Promise<void> {
  return async (replay) => {
    await replay.clock.advanceTo(timeOf(time) * 1000);
    await replay.does('POST', `/nodes/${node}/vzdump?vmid=${vmid}&storage=nas&compress=zstd`);
  };
}

export const thinPool = part(
  ['20-lvmthin-answers', '21-lvmthin-snapshot-backup', '22-lvmthin-runs-full', '23-lvmthin-leftovers'],
  '6B2EC15F',
  {
    containers: [LOGS],
    saved: [[201, '19:18:31']],
    before: {
      'the neighbour afterwards': oneCpu('pve2', 301),
      'storage status afterwards': (replay) => addVolume(replay, 'pve2', 'local-lvm:vm-399-disk-0', 2048),
      'delete with destroy-unreferenced-disks, without umount': killRestore('pve2', 311),
    },
    skip: [
      [/free a volume that has a snapshot\/log/, BY_ROOT],
      [/restore 155 MiB.*\/log/, TAR_ERRORS],
      [/without umount\/log/, BUSY],
    ],
  },
);

export const zfs = part(
  ['30-zfs-answers', '31-zfs-send-receive', '32-zfs-restore-and-destroy', '33-zfs-snapshot-backup'],
  '6B2EC097',
  {
    containers: [{ ...NEIGHBOUR, running: false }],
    before: {
      'content with a zvol': (replay) => addVolume(replay, 'pve3', 'local-zfs:vm-300-disk-1', 8192),
      'status of the stopped container': oneCpu('pve3', 201),
      'start 201': backUp('pve2', 301, '19:27:05'),
      'delete with destroy-unreferenced-disks, without umount': killRestore('pve3', 213),
    },
    skip: [
      [/add the storage|a ZFS storage without|a VM disk/, BY_ROOT],
      [/restore onto ZFS without compression/, COMPRESSION],
      [/delete 211 while|that tar still reads|after tar has ended/, BUSY],
    ],
  },
);

export const betweenFileSystems = part(
  ['34-from-zfs-to-ext4', '35-no-size-limit', '36-options-from-ext4-to-zfs'],
  '6B2EC4C0',
  {
    containers: [container(120, 'pve3', 'logs', { diskMiB: 32, usedMiB: 43 })],
    before: {
      async 'restore onto ext4 of the same size'(replay) {
        await backUp('pve3', 120, '19:32:50')(replay);
        await backUp('pve3', 121, '19:33:33')(replay);
      },
      'restore onto ZFS': backUp('pve2', 130, '19:46:46'),
    },
    skip: [[/restore onto ext4 of the same size\/log/, TAR_ERRORS]],
  },
);

export const freshCluster = part(['39-users-of-a-fresh-cluster'], '6B2EBA47', { tokens: [] });

const GUESTS = ['web', 'db', 'app', 'files', 'mail'].map((name, index) =>
  container(101 + index, 'pve1', name, { onboot: true }),
);
const REPLICATED = { containers: GUESTS, replicated: GUESTS.map(({ vmid }) => vmid) };

/** The calls that manage replication jobs or read their runs. */
const JOB_CALLS: Part['skip'][number] = [
  /make a job|its job|job of|the job|before the first run|on the source|status of one|asked on the target|: log( of \d+)?$|VM.Replicate|all jobs|its status|status (on|while)|quorum: (status|disable)/,
  REPLICATION,
];

export const replication = part(
  ['40-replication-answers', '41-replicated-guest-moved-by-restore'],
  '6B2EBA47',
  {
    ...REPLICATED,
    before: {
      'replicas, without VM.Config.Disk': (replay) =>
        addVolume(replay, 'pve2', 'local-zfs:subvol-101-disk-0'),
      'delete the stopped original, without purge': (replay) =>
        replay.does('POST', '/nodes/pve1/lxc/105/status/stop'),
    },
    skip: [[/add the storage/, BY_ROOT], [/snapshot mode\/log/, CUT_LOG], JOB_CALLS],
  },
);

const MAIL = z
  .object({ data: z.object({ description: z.string(), rootfs: z.string() }) })
  .parse(recorded('storage/42-snapshot-backup-leftovers')[1]?.body).data;

export const snapshotLeftovers = part(['42-snapshot-backup-leftovers'], '6B2EC31E', {
  containers: [
    container(103, 'pve1', 'app', { onboot: true }),
    container(105, 'pve1', 'mail', {
      onboot: true,
      tags: ['proxwarden'],
      description: MAIL.description,
      config: { rootfs: MAIL.rootfs },
    }),
  ],
  before: {
    '#0': (replay) => addVolume(replay, 'pve1', 'local-zfs:subvol-105-disk-1'),
    'config meanwhile': (replay) => replay.pass(3),
    'its worker was killed: task': ({ lab }) => lab.killWorker('vzdump', 105),
    async 'start it'(replay) {
      await replay.pass(2);
      replay.lab.kill('pve1');
      replay.lab.revive('pve1');
      await replay.pass(120);
    },
  },
  skip: [[/delete the snapshot/, BY_ROOT]],
});

export const replicas = part(
  ['43-source-dies', '44-start-from-the-replica', '45-source-returns'],
  '6B2EBE00',
  {
    ...REPLICATED,
    before: {
      async 'source dead: jobs'(replay) {
        for (const { vmid } of GUESTS) addVolume(replay, 'pve2', `local-zfs:subvol-${vmid}-disk-0`);
        replay.lab.kill('pve1');
        await replay.pass(60);
      },
      'start 102 on the replica': (replay) => moveConfig(replay, 102, 'pve1', 'pve2'),
      'start 104': (replay) => moveConfig(replay, 104, 'pve1', 'pve2'),
    },
    skip: [
      [/jobs$/, CHANGED_JOBS],
      [
        /token: (give it|its config|linked|clone|full clone|start 9103|stop 9103|delete 9103)|: its config|the clone/,
        REPLICATION,
      ],
      JOB_CALLS,
    ],
  },
);

export const migrationOnZfs = part(['46-migration', '47-removing-jobs-and-no-quorum'], '6B2EC19D', {
  containers: [container(102, 'pve2', 'db'), container(105, 'pve2', 'mail')],
  replicated: [102, 105],
  before: {
    'delete the retired 105 with purge': (replay) => replay.does('POST', '/nodes/pve1/lxc/105/status/stop'),
  },
  skip: [[/migrate.*\/log/, REPLICATION], [/jobs$/, CHANGED_JOBS], JOB_CALLS],
});

export const copyOfReplica = part(['48-a-copy-of-the-replica'], '6B2EC91F', {
  containers: [1_000_140, 2_000_140].map((vmid) => container(vmid, 'pve3', 'r', { running: false })),
  before: {
    'delete the clone': (replay) => replay.does('POST', '/nodes/pve3/lxc/1000140/status/stop'),
  },
  skip: [
    [/back it up\/log/, CUT_LOG],
    [/a job of its own/, REPLICATION],
  ],
});
