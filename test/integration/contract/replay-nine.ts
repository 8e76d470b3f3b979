/** Recordings from Proxmox VE 9.1.10. */

import type { ContainerSpec, TokenSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { at, container, ROOT } from './replay-world.ts';
import type { Part } from './replay.ts';

const PRIVILEGED = 'VM.Audit VM.Backup VM.PowerMgmt VM.Config.Options VM.Allocate'.split(' ');
const STORES = ['Datastore.Audit', 'Datastore.AllocateSpace'];
const CLIENT: TokenSpec['privileges'] = {
  '/': ['Sys.Audit'],
  '/vms': PRIVILEGED,
  '/storage/local': STORES,
  '/storage/nas': STORES,
  '/sdn/zones/localnetwork': ['SDN.Use'],
};

/** The recorded tokens, by the names that the entries use for them. */
const TOKENS: Readonly<Record<string, TokenSpec['privileges']>> = {
  console0: { '/': ['Sys.Console'] },
  audit0: { '/': ['Sys.Audit'] },
  consoleaudit0: { '/': ['Sys.Console', 'Sys.Audit'] },
  modify0: { '/': ['Sys.Modify'] },
  power: { '/vms': ['VM.PowerMgmt', 'VM.Audit'] },
  nodeconsole: { '/nodes': ['Sys.Console'] },
  pw: CLIENT,
  pwmod: { ...CLIENT, '/': ['Sys.Audit', 'Sys.Modify'] },
};

export function ct(vmid: number, node: string, extra: Partial<ContainerSpec> = {}): ContainerSpec {
  const mac = `BC:24:11:00:01:${(vmid - 100).toString(16).padStart(2, '0').toUpperCase()}`;
  return container(vmid, node, {
    hostname: vmid > 103 ? `t${vmid}` : `web${vmid - 100}`,
    onboot: true,
    memoryMiB: 64,
    diskMiB: 102,
    config: {
      cores: '1',
      swap: '0',
      net0: `name=eth0,bridge=vmbr0,hwaddr=${mac},ip=10.199.9.${vmid}/24,type=veth`,
    },
    ...extra,
  });
}

export const WORLD = {
  cluster: 'lab9',
  version: '9.1.10',
  nodes: [1, 2, 3].map((index) => ({ name: `pve${index}`, ip: `10.199.9.${index + 10}` })),
  storages: [
    { id: 'local', path: '/var/lib/vz', content: ['vztmpl', 'images', 'rootdir'] },
    { id: 'nas', path: '/mnt/pve/nas', content: ['backup'], shared: true },
  ],
  throughputMiB: 5_000,
  users: [ROOT],
  containers: [ct(101, 'pve1'), ct(102, 'pve2'), ct(103, 'pve3')],
  tokens: [
    { id: 'root@pam!lab', secret: 'secret', privileges: { '/': ['*'] } },
    ...Object.entries(TOKENS).map(([name, privileges]) => ({
      id: `${name}@pve!tk`,
      secret: 'secret',
      privileges,
    })),
  ],
} satisfies WorldSpec;

export const CRM = 'intermediate CRM and LRM states are not simulated';

const NOT_THERE: Part['skip'] = [
  [
    /firewall|bulk action|pool |cluster options|startall-onboot|stopall|migrate/,
    'endpoint not in the lab: firewall, pools, bulk actions, node options, migrate',
  ],
  [/ha[ /]status|(dis)?arm(-ha)? (HA|needs)|arm HA/, CRM],
  [/startall log|: tasks$/, 'names a task that no call has started'],
  [/a shell\?|role with/, 'endpoint not in the lab: consoles, roles'],
];

const OTHER_GUARDS = 'lists entries from recordings that are not replayed here';

/** The real CRM spreads the services that it may move; the lab moves them to the first node. */
const SPREAD = 'the real CRM spread the containers over both nodes; the lab moves them to the first';
const SIMPLER = 'the lab’s HA rules are simpler';

const DEATH = at('6B25A4FD');

export const basics9: Part = { files: ['9/01-basics'], start: at('6B25AEF0'), world: WORLD, skip: NOT_THERE };

export const backups9: Part = {
  files: ['9/02-vzdump-restore'],
  start: at('6B25A4B0'),
  world: WORLD,
  skip: [],
};

export const death9: Part = {
  files: ['9/03-node-death-and-guard', '9/08-guarded-container-after-its-node-returned'],
  start: DEATH,
  world: {
    ...WORLD,
    containers: [...WORLD.containers, ...[111, 112, 113, 114, 116, 117].map((vmid) => ct(vmid, 'pve3'))],
  },
  before: {
    T0: async (replay) => {
      replay.lab.kill('pve3');
      await replay.pass(7);
    },
    '[T+28.1s] stop a guarded container on the dead node': (replay) => replay.pass(20),
    '[T+180.1s] 116: rule removed while the node is dead': (replay) => replay.pass(150),
    '[T+400.2s] resources after 400 s': (replay) => replay.pass(220),
    '[T+500.6s] resources 100 s after the return': async (replay) => {
      replay.lab.revive('pve3');
      await replay.pass(100);
    },
    'ct 112 running?': (replay) => replay.pass(16),
    'ct 112 stopped?': (replay) => replay.pass(8),
    '103 disabled without a rule on a live node, 45 s later': (replay) => replay.pass(45),
    '103 without rule and resource, 60 s later': (replay) => replay.pass(60),
  },
  skip: [
    ...NOT_THERE,
    [/second node-affinity|unknown node|unknown vmid|read the rules|read one rule|rules after that/, SIMPLER],
    [/resources (after 400|100 s after)|: 114|left: /, SPREAD],
  ],
};

export const otherWays9: Part = {
  files: ['9/04-other-ways-to-keep-a-dead-nodes-container-down'],
  start: DEATH + 210,
  world: {
    ...WORLD,
    containers: [...WORLD.containers, ct(113, 'pve3')],
    backups: [{ vmid: 103, storage: 'nas', ageSeconds: DEATH + 210 - at('6B25A4BE') }],
  },
  before: {
    '#0': async (replay) => {
      replay.lab.kill('pve3');
      await replay.pass(210);
    },
  },
  skip: NOT_THERE,
};

export const privileges9: Part = {
  files: ['9/05-ha-privileges'],
  start: DEATH + 210,
  world: { ...WORLD, containers: [...WORLD.containers, ct(120, 'pve1')] },
  skip: [
    ...NOT_THERE,
    [/list (rules|resources) \[audit0\]|ha status \[audit0\]|rules after deleting/, OTHER_GUARDS],
    [/update rule/, SIMPLER],
    [/what it sees|its permissions/, 'a privilege that does not propagate'],
  ],
};

export const newKeys9: Part = {
  files: ['9/06-new-config-keys', '9/07-client-privileges-on-9'],
  start: at('6B25A5E0'),
  world: {
    ...WORLD,
    containers: [
      ct(101, 'pve1'),
      ct(130, 'pve1', { hostname: 'conf', running: false }),
      ct(132, 'pve1', { hostname: 'priv', running: false, config: { swap: '0', unprivileged: '0' } }),
    ],
  },
  skip: [
    [/create a privileged/, 'created from a template that the lab lacks; the guest exists from the start'],
    [/: backups \[pw\]/, 'lists archives from recordings that are not replayed here'],
  ],
};

export const dangers9: Part = {
  files: ['9/16-dangers-of-8.4-on-9'],
  start: at('6B25AEB0'),
  world: {
    ...WORLD,
    containers: [...WORLD.containers, ct(150, 'pve1', { hostname: 'victim', running: false })],
  },
  skip: [
    [
      /truncated|150 after that|bad archive/,
      'an archive that was truncated in a shell; 8/05 covers this case',
    ],
  ],
};

export const staleLock9: Part = {
  files: ['9/14-stale-backup-lock-and-disarmed-ha'],
  start: at('6B25ADA0'),
  world: {
    ...WORLD,
    storages: [...WORLD.storages, { id: 'local2', path: '/var/lib/vz/two', content: ['rootdir'] }],
    containers: [...WORLD.containers, ct(116, 'pve3'), ct(118, 'pve3', { storage: 'local2' })],
  },
  before: {
    '[T+8.1s] config in mid-backup': (replay) => replay.pass(8),
    'T0: pve3 power cut in mid-backup': (replay) => replay.lab.kill('pve3'),
    '[T+60.1s] power on': async (replay) => {
      await replay.pass(48);
      replay.lab.revive('pve3');
      await replay.pass(35);
    },
  },
  skip: [...NOT_THERE, [/: \[T\+94.8s\] containers/, OTHER_GUARDS]],
};

export const power9: Part = {
  files: ['9/17-power-by-api'],
  start: at('6B25AF10'),
  world: WORLD,
  before: {
    'reboot: API answers after': (replay) => replay.pass(60),
    'shutdown: online again after': async (replay) => {
      await replay.pass(30);
      replay.lab.revive('pve2');
      await replay.pass(20);
    },
  },
  skip: [],
};

export const cutAndHealed9: Part = {
  files: ['9/10-guard-and-long-partition'],
  start: at('6B25A9E0'),
  world: { ...WORLD, containers: [...WORLD.containers, ct(113, 'pve3'), ct(116, 'pve3')] },
  before: {
    '[T+12.0s] start': (replay) => replay.does('POST', '/nodes/pve3/lxc/103/status/stop'),
    'T0: pve3 cut off the network': async (replay) => {
      replay.lab.cut('pve3');
      await replay.pass(7);
    },
    '[T+87.1s] healed': async (replay) => {
      await replay.pass(80);
      replay.lab.mendNetwork('pve3');
      await replay.pass(70);
    },
    '20 s later it answers?': (replay) => replay.pass(20),
  },
  skip: [
    ...NOT_THERE,
    [/resource off/, 'removes entries from recordings that are not replayed here'],
    [/before: guard off|s after the heal|its resource/, CRM],
  ],
};

export const isolatedCopy9: Part = {
  files: ['9/20-drill-isolated-copy'],
  start: at('6B25B030'),
  world: {
    ...WORLD,
    backups: [{ vmid: 101, storage: 'nas', ageSeconds: at('6B25B030') - at('6B25A4B3') }],
  },
  before: { '[T+24.8s] API: status/current': (replay) => replay.pass(20) },
  skip: [[/interfaces|rrddata|termproxy/, 'endpoint not in the lab: interfaces, rrddata, termproxy']],
};
