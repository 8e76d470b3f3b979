/** What an owner can add, remove, rename or change, in the inventory and in Proxmox VE. */

import assert from 'node:assert/strict';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { GuestKind } from '../../../lib/model/cluster/guest-kind.ts';
import { nic, type Home } from './home.ts';

type Action = (home: Home) => void | Promise<void>;

export const PHASES = ['before a failover', 'while failed over', 'after the failback'] as const;
export type Phase = (typeof PHASES)[number];

export interface Change {
  readonly make: Action;
  /** A notification with the cause and the remedy. Without one, ProxWarden must follow the change. */
  readonly alert?: readonly RegExp[];
  /** What that notification advises. Default: the inventory is changed back. */
  readonly remedy?: Action;
  /** The change ends the monitoring, so the polls alert, and `status` must not succeed. */
  readonly blinds?: true;
  /** The phase in which the guest must recover without the remedy. */
  readonly harmless?: Phase;
  readonly kind?: GuestKind;
}

const set =
  (path: string, value?: unknown): Action =>
  (home) =>
    home.set(path, value);
const steps =
  (...all: string[]): Action =>
  (home) =>
    home.steps(...all);
const run =
  (line: string): Action =>
  (home) =>
    home.run(line);
const configure =
  (fields: string): Action =>
  (home) =>
    home.configure(fields);
const job = (fields: string): Action => steps(`api PUT /cluster/backup/nightly ${fields}`);
const wiki = (fields: string): Action => steps(`api PUT /nodes/pve3/lxc/102/config ${fields}`);
const inTurn =
  (...actions: Action[]): Action =>
  async (home) => {
    for (const action of actions) await action(home);
  };

const backUp = run('backup web');
const migrate: Action = (home) => home.steps(`migrate ${home.web.vmid} to pve3`);
const readPbs = inTurn(set('defaults.backup.storage', ['nas', 'pbs']), run('init --rights --yes'));
/** The lab cannot add a node, so the inventory loses it instead. */
const joinPve3: Action = (home) => home.replace(/.*:8006 # pve3\n| {2}pve3: .*\n|pve3, /g, '');
const addPve3 = inTurn(run('init'), ({ inventory }) => {
  for (const part of [/10\.0\.0\.13:8006/, /pve3: \{ fence/, /nodes: \[.*pve3/])
    assert.match(inventory, part);
});

const INVENTORY: Record<string, Change> = {
  'nothing changes': { make: () => undefined },
  'the file is renamed': {
    make: ({ stage: { folder } }) =>
      renameSync(join(folder, 'inventory/home.yaml'), join(folder, 'inventory/lab.yml')),
  },
  'a key is mistyped': { make: set('guests.web.prioity', 1), alert: [/prioity/i, /priority/i], blinds: true },
  'the vmid is mistyped': {
    make: set('guests.web.vmid', 110),
    alert: [/110/i, /correct its vmid/i],
    blinds: true,
  },
  'the vmid is that of another guest': {
    make: set('guests.web.vmid', 102),
    alert: [/CT 102/i, /correct (its|the) vmid/i],
  },
  'a new entry has a mistyped vmid': {
    make: set('guests.wiki', { vmid: 120, nodes: ['pve1'], checks: [{ ping: '10.0.0.102' }] }),
    alert: [/wiki is not protected/i, /vmid 120 was not found/i, /correct its vmid/i],
    remedy: inTurn(
      steps('run audit', 'expect exit 3', 'expect said /wiki is not protected/'),
      set('guests.wiki.vmid', 102),
    ),
    blinds: true,
  },
  'an entry is added': {
    make: set('guests.wiki', { vmid: 102, nodes: ['pve1'], checks: [{ ping: '10.0.0.102' }] }),
  },
  'an entry is removed and added again': {
    async make(home) {
      const before = home.inventory;
      home.set('guests', { wiki: { vmid: 102, nodes: ['pve1'], checks: [{ ping: '10.0.0.102' }] } });
      await home.steps('cron');
      home.inventory = before;
      await home.steps('cron 2');
      home.mails();
    },
  },
  'the cluster is renamed': {
    make: set('cluster', 'cellar'),
    alert: [/change the name back to home/i],
    harmless: 'before a failover',
  },
  'the entry is renamed': { make: (home) => home.replace(/^ {2}web:/m, '  site:') },
  'a check is replaced': { make: set('guests.web.checks', [{ tcp: '10.0.0.101:80' }]) },
  'a check is mistyped': {
    make: set('guests.web.checks', [{ tcp: '10.0.0.101:81' }]),
    alert: [/:81/i, /check/i],
    blinds: true,
  },
  'the targets are reordered': { make: set('guests.web.nodes', ['pve3', 'pve1', 'pve2']) },
  'a target is mistyped': {
    make: set('guests.web.nodes', ['pve1', 'pve2', 'attic']),
    alert: [/attic/i, /correct nodes/i],
  },
  'only its own node is a target': {
    make: (home) => home.set('guests.web.nodes', [home.web.node]),
    alert: [/add .*nodes/i],
    harmless: 'while failed over',
  },
  'the fences are removed': {
    make: set('nodes', { pve1: { fence: [] }, pve2: { fence: [] }, pve3: { fence: [] } }),
    alert: [/no fence device/i, /manual/i],
  },
  'all endpoints but one are removed': {
    make: set('api.endpoints', ['https://10.0.0.11:8006']),
    alert: [/only endpoint/i, /api\.endpoints/i],
  },
  'the canaries are mistyped': {
    make: set('canaries', ['tcp:10.0.0.77:53', 'tcp:10.0.0.78:53']),
    alert: [/10\.0\.0\.77/i],
  },
  'the backup storage is mistyped': {
    make: set('defaults.backup.storage', 'nass'),
    alert: [/nass/i, /backup\.storage/i],
  },
  'the restore storage is mistyped': {
    make: set('defaults.failover.restoreStorage', 'lvm'),
    alert: [/lvm/i, /restoreStorage/i],
    harmless: 'while failed over',
  },
  'a backup storage is added': {
    make: set('defaults.backup.storage', ['nas', 'pbs']),
    alert: [/pbs/i, /init --rights/i],
    remedy: run('init --rights --yes'),
  },
  'maxAge is shorter than the schedule': {
    make: set('defaults.backup.maxAge', '20h'),
    alert: [/raise backup\.maxAge/i],
  },
  'automatic failover is enabled without plugs': {
    make: set('defaults.failover.auto', true),
  },
  'the failback mode changes': { make: set('defaults.failback') },
};

const GUESTS: Record<string, Change> = {
  'the hostname changes': { make: configure('hostname=site') },
  'a VM is renamed': { make: configure('name=site'), kind: 'qemu' },
  'the notes and tags are replaced': { make: configure('description=Mine tags=prod') },
  'the MAC address changes': {
    make: configure(`net0=${nic(150, 101)}`),
    alert: [/MAC address/i, /adopt web/i],
    remedy: inTurn((home) => home.run(`adopt web ${home.web.vmid}`), backUp),
  },
  'onboot is turned off, and protection on': { make: configure('onboot=0 protection=1') },
  'the guest is migrated': { make: migrate },
  'a VM is migrated': { make: migrate, kind: 'qemu' },
  'a VM gets more memory': { make: configure('memory=2048'), kind: 'qemu' },
  'the guest gets a bridge that only its node has': {
    make: (home) => home.configure(`net0=${nic(101, 101, home.web.node.replace('pve', 'vmbr'))}`),
    alert: [/vmbr[12]/i, /bridge/i],
    remedy: inTurn(configure(`net0=${nic(101, 101)}`), backUp),
  },
  'the guest gets a bind mount': {
    make: configure('mp0=/mnt/media,mp=/media'),
    alert: [/mp0/i],
    remedy: inTurn(configure('delete=mp0'), backUp),
  },
  'the guest is added to Proxmox HA': {
    make: (home) => home.steps(`api POST /cluster/ha/resources sid=ct:${home.web.vmid} state=started`),
    alert: [/ha-manager remove/i],
    remedy: (home) => home.steps(`api DELETE /cluster/ha/resources/ct:${home.web.vmid}`),
  },
  'another guest takes its address': {
    make: wiki(`net0=${nic(102, 101)}`),
    alert: [/CT 102 on pve3 also uses/i, /stop CT 102/i],
    remedy: steps('stop 102 by hand'),
  },
  'another guest has its address on another bridge': {
    make: wiki(`net0=${nic(102, 101, 'vmbr3')}`),
    remedy: steps('stop 102 by hand'),
  },
  'another guest takes its name': { make: wiki('hostname=web') },
  'a guest is created': {
    make: (home) =>
      home.steps(
        `api POST /nodes/pve3/lxc vmid=103 ostemplate=${home.stage.backup(102, 1)} restore=1 storage=local-lvm unique=1 hostname=git`,
        'wait 30s',
        `api PUT /nodes/pve3/lxc/103/config net0=${nic(103, 103)}`,
        'start 103 by hand',
      ),
    alert: [/git.* is not protected/i, /init --add 103/i],
    remedy: run('init --add 103'),
  },
  'another guest is deleted': { make: steps('stop 102 by hand', 'destroy 102 by hand') },
};

const DATACENTER: Record<string, Change> = {
  'the job moves to a backup server': {
    make: job('storage=pbs'),
    alert: [/add pbs to backup\.storage/i],
    remedy: readPbs,
  },
  'the job moves to local disks': {
    make: job('storage=local'),
    alert: [/nightly to local/i, /change the job to write to nas/i],
    remedy: inTurn(job('storage=nas'), backUp),
  },
  'a more frequent job writes to a backup server': {
    make: steps('api POST /cluster/backup id=often storage=pbs all=1 schedule=6,18:00'),
    alert: [/often to pbs/i, /backup\.storage/i],
    remedy: readPbs,
  },
  'the job is disabled': {
    make: job('enabled=0'),
    alert: [/nightly\) is disabled/i, /enable the job/i],
    remedy: inTurn(job('enabled=1'), backUp),
  },
  'the job becomes weekly': {
    make: job('schedule=sat'),
    alert: [/nightly, sat/i, /more often/i],
    remedy: backUp,
  },
  'the job excludes the guest': {
    make: (home) => job(`exclude=${home.web.vmid}`)(home),
    alert: [/no backup job/i, /add the guest/i],
    remedy: backUp,
  },
  'the backup storage is removed': {
    make: steps('unmount nas'),
    alert: [/nas: /i],
    remedy: inTurn(steps('mount nas', 'wait 1m'), backUp),
  },
  'the token is deleted': {
    make: steps('api DELETE /access/users/proxwarden@pve/token/cli'),
    alert: [/init --new-token --cluster home/i],
    remedy: run('init --new-token --cluster home --yes'),
    blinds: true,
  },
  'the token file is lost': {
    make: ({ stage }) => rmSync(join(stage.folder, 'token')),
    alert: [/init --new-token --cluster home/i],
    remedy: run('init --new-token --cluster home --yes'),
    blinds: true,
  },
  'a node joins': {
    make: joinPve3,
    alert: [/pve3: .*proxwarden init/i, /pve3: the node is not in the inventory/i],
    remedy: addPve3,
  },
  'a node joins, and gets the guest': {
    make: inTurn(joinPve3, migrate),
    alert: [/pve3/i, /proxwarden init/i],
    remedy: addPve3,
  },
  'a node is switched off for good': {
    make: steps('shutdown pve3'),
    alert: [/bring pve3 back online/i],
    remedy: steps('revive pve3', 'wait 20m'),
  },
};

export const CHANGES: Readonly<Record<string, Change>> = { ...INVENTORY, ...GUESTS, ...DATACENTER };
