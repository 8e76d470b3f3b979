/** For each gate, the obstacles that make it fail, or why it blocks neither a confirmed failover nor a failback. */

import { formatLineage } from '../../../lib/model/copies/lineage.ts';
import type { GateName } from '../../../lib/model/gate-rules.ts';
import { TRAITS } from '../../guest-traits.ts';
import { failOver, poll, set, type Layout, type Obstacle, type Step } from './play.ts';

const THREE: readonly Layout[] = ['three-nodes', 'on-three'];
const STANDALONE: readonly Layout[] = ['mutual', 'manual-pair'];
const CLUSTERS: readonly Layout[] = [...THREE, 'qdevice', 'two-nodes', 'on-two'];
const TUNNEL = { web: TRAITS.find(({ name }) => name === 'tunnel') };

const AUTOMATIC = 'It applies only to automatic actions.';
const CLEANUP = 'It applies only to the deletion of old copies.';

function backupStorages(action: 'mount' | 'unmount' | 'fill' | 'drain'): Step {
  return ({ home }) => {
    const ids = home.setup.topology === 'mutual' ? ['pbs-pve1', 'pbs-pve2'] : ['nas'];
    for (const lab of home.stage.labs.all) for (const id of ids) lab[action](id);
    return home.step('wait 15s');
  };
}

/** Adds a line to the config of the serving copy. */
function addLine(line: string): Step {
  return ({ home, copy }) =>
    home.stage.labs.of(copy.node).editConfig(copy.vmid, (text) => `${text}${line}\n`);
}

const backUp: Step = ({ home }) =>
  home.step(`back up 101 on ${home.setup.topology === 'mutual' ? 'pbs-pve2' : 'nas'}`, 'wait 20s');

const MISSED_BACKUP = [backupStorages('fill'), 'wait 30h', poll, backupStorages('drain')];
const POWER_ON = ['revive pve1', 'wait 1m', poll];

/** Leaves a copy as another ProxWarden host does that is lost after its restore. */
const unfinishedCopy: Step = ({ home: { stage } }) => {
  const line = formatLineage({
    container: 'web',
    cluster: 'home',
    node: 'pve2',
    vmid: 1000101,
    epoch: 1,
    supersedes: 'pve1/101@0',
    operation: 'op-20261122T120000-abcdef',
    source: stage.backup(101, 1),
    phase: 'restored',
    at: stage.clock.now(),
  });
  const fields = [
    'vmid=1000101',
    `ostemplate=${stage.backup(101, 1)}`,
    'restore=1',
    'storage=local-lvm',
    'onboot=0',
  ];
  return stage.run(
    stage.lab.admin('POST', '/nodes/pve2/lxc', [...fields, 'tags=proxwarden', `description=${line}`]),
  );
};

const moveConfigAside: Step = async ({ home: { stage } }) => {
  stage.rules.destroyed({ vmid: 101, node: 'pve1' });
  const from = 'nodes/pve1/lxc/101.conf';
  const read = await stage.run(stage.lab.shell('pve1', { kind: 'read-config', path: from }));
  const sha1 = read.kind === 'ended' ? read.output.slice(0, 40) : '';
  await stage.run(
    stage.lab.shell('pve1', { kind: 'move-config', from, to: 'proxwarden/retired/101.conf', sha1 }),
  );
};

export const OBSTACLES: Readonly<Record<GateName, string | readonly [Obstacle, ...Obstacle[]]>> = {
  mode: [
    {
      title: 'the guest is only observed',
      blocks: 'failover',
      cause: [set('web.mode', 'observe')],
      says: /mode: observe/,
      manual: [[/set mode: protect for web/, set('web.mode', 'protect')]],
    },
  ],
  pause: [
    {
      title: 'a pause, and a missed backup',
      layouts: [...THREE, ...STANDALONE, 'qdevice', 'two-nodes'],
      blocks: 'failover',
      before: [...MISSED_BACKUP, 'run pause', poll],
      says: /paused.*maxAge/s,
    },
    { title: 'a pause', blocks: 'failback', cause: ['run pause'], says: /paused(?!.*--despite-pause)/s },
    {
      title: 'a pause',
      blocks: 'failover',
      layouts: ['on-two'],
      before: ['run pause', poll],
      says: /paused/,
    },
  ],
  maintenance: [
    {
      title: 'the guest is in maintenance',
      blocks: 'failover',
      before: ['run maintenance web --for 2h', poll],
      says: /maintenance/,
    },
  ],
  inventory: [
    {
      title: 'typos in its entry and in another, which stays',
      blocks: 'failover',
      before: [poll, set('web.prioritty', 1), set('db.prioritty', 1)],
      says: /inventory is invalid/,
      manual: [[/fix the errors/, set('web.prioritty')]],
    },
  ],
  instance: [
    {
      title: 'the command is run on the other node',
      blocks: 'failback',
      layouts: ['mutual'],
      cause: [(scene) => (scene.host = 'pve1')],
      says: /pve2 is responsible/,
    },
  ],
  quorum: [
    {
      title: 'a second node is off',
      blocks: 'failover',
      layouts: THREE,
      cause: ['kill pve3', poll],
      says: /quorum/,
      manual: [[/power on the nodes/, 'revive pve3', 'wait 1m']],
    },
    {
      title: 'the QDevice is off',
      blocks: 'failover',
      layouts: ['qdevice'],
      before: ['qdevice gone'],
      says: /QDevice/,
      manual: [[/QDevice/, 'qdevice back', 'wait 1m']],
    },
  ],
  lineage: [
    {
      title: 'the copy has a new network card',
      blocks: 'failback',
      cause: [
        'api PUT /nodes/NODE/lxc/VMID/config description=mine net0=name=eth0,bridge=vmbr0,hwaddr=BC:24:11:0F:0F:0F,ip=10.0.0.101/16',
      ],
      says: /adopt/,
    },
  ],
  pending: [
    {
      title: 'another host has left an unfinished copy',
      blocks: 'failover',
      layouts: CLUSTERS,
      before: [unfinishedCopy, 'wait 30s'],
      says: /unfinished copy/,
    },
  ],
  outdated: [
    {
      title: 'the home node has missed the failover',
      blocks: 'failover',
      layouts: ['qdevice'],
      cause: [failOver, poll, 'two copies may run', 'kill pve2', ...POWER_ON],
      command: 'failback web',
      says: /missed the failover/,
      ends: /^pve1\/\d+$/,
    },
  ],
  orphan: [
    {
      title: 'the original runs without a config',
      blocks: 'failback',
      cause: ['two copies may run', 'start 101 by hand', 'wait 5s', moveConfigAside],
      says: /without a config/,
    },
  ],
  ha: [
    {
      title: 'the guest was added to HA',
      blocks: 'failover',
      layouts: [...THREE, 'qdevice'],
      cause: ['api POST /cluster/ha/resources sid=ct:101 state=started'],
      says: /managed by Proxmox VE HA/,
    },
    {
      title: 'the copy was added to HA',
      blocks: 'failback',
      layouts: CLUSTERS,
      cause: ['api POST /cluster/ha/resources sid=ct:VMID state=started'],
      says: /managed by Proxmox VE HA/,
    },
  ],
  lock: [
    {
      title: 'a stale lock, and a full backup storage',
      blocks: 'failback',
      cause: [addLine('lock: snapshot'), backupStorages('fill')],
      says: /is locked.*backup/s,
      manual: [[/free [\d.]+ \w+ on/, backupStorages('drain')]],
    },
  ],
  clusters: [
    {
      title: 'the home node is off again',
      blocks: 'failback',
      layouts: STANDALONE,
      cause: ['kill pve1', poll],
      says: /unreachable/,
      manual: [[/make \S+ reachable/, ...POWER_ON]],
    },
  ],
  source: [
    {
      title: 'the node of the copy has failed',
      blocks: 'failback',
      cause: ['kill NODE', poll],
      says: /pve[23]/,
      ends: /^pve\d\/\d+$/,
    },
  ],
  proof: [
    {
      title: 'nobody can be asked',
      blocks: 'failover',
      command: 'failover --node pve1 --json',
      says: /--confirm-off/,
    },
  ],
  return: [
    {
      title: 'HA is disarmed',
      blocks: 'failover',
      layouts: ['three-nodes', 'qdevice', 'two-nodes'],
      before: ['api POST /cluster/ha/status/disarm-ha resource-mode=ignore', 'wait 20s'],
      says: /HA is disarmed/,
    },
  ],
  backup: [
    {
      title: 'a missed backup',
      blocks: 'failover',
      before: MISSED_BACKUP,
      says: /^(?!.*powered off).*--accept-data-loss/s,
    },
    {
      title: 'the backup storage is off',
      blocks: 'failover',
      cause: [backupStorages('unmount')],
      says: /nas|pbs-pve2/,
      manual: [[/make .*backup.* available|pvesm status/, backupStorages('mount')]],
    },
  ],
  restore: [
    {
      title: 'a root-only setting from just before the backup',
      blocks: 'failover',
      traits: TUNNEL,
      before: [addLine('features: mknod=1'), backUp],
      says: /never seen with(?!.*--approve-settings)/s,
    },
    {
      title: 'a new bind mount',
      blocks: 'failover',
      before: [addLine('mp0: /tank/films,mp=/films'), backUp, 'wait 11m', poll],
      says: /tank\/films/,
      manual: [
        [/acceptLoss: \[mp0\]/, set('web.failover.acceptLoss', ['mp0'])],
        [/runWithout: \[mp0\]/, set('web.failover.runWithout', ['mp0'])],
      ],
    },
  ],
  target: [
    {
      title: 'the targets are full',
      blocks: 'failover',
      says: /local-lvm/,
      cause: [
        ({ home }) => home.nodes.slice(1).map((node) => home.stage.labs.of(node).fill('local-lvm', node)),
        'wait 15s',
      ],
      manual: [
        [
          /free [\d.]+ \w+ on local-lvm of pve2/,
          ({ home }) => home.stage.labs.of('pve2').drain('local-lvm', 'pve2'),
        ],
      ],
    },
    {
      title: 'the home node is off again',
      blocks: 'failback',
      layouts: CLUSTERS,
      cause: ['kill pve1', poll],
      says: /pve1/,
      manual: [[/bring pve1 back online|check the power .* of pve1/, ...POWER_ON]],
    },
  ],
  home: [
    {
      title: 'the service has failed',
      blocks: 'failback',
      cause: ['at 10.0.0.101:80 nothing', 'at 10.0.0.101:0 nothing'],
      says: /requires a healthy guest/,
      manual: [[/fix the guest/, 'at 10.0.0.101:80 lab', 'at 10.0.0.101:0 lab']],
    },
  ],
  vmid: [
    {
      title: 'only the original has a raw line',
      blocks: 'failback',
      before: [addLine('lxc.cgroup2.devices.allow: c 10:200 rwm')],
      says: /would forfeit/,
    },
    {
      title: 'the original is protected',
      blocks: 'failback',
      cause: ['api PUT /nodes/pve1/lxc/101/config protection=1'],
      says: /it is protected/,
    },
  ],

  limits: 'All guests of a failed node count as one failover, and failbacks are not limited.',
  busy: 'A request waits for the running backup.',
  standby: 'A backup is restored in place of an unusable standby.',
  action: 'A move without an action always has another failed gate.',
  auto: AUTOMATIC,
  error: AUTOMATIC,
  cooldown: AUTOMATIC,
  flapping: AUTOMATIC,
  retry: AUTOMATIC,
  battery: AUTOMATIC,
  boot: AUTOMATIC,
  tasks: AUTOMATIC,
  nodes: AUTOMATIC,
  grace: AUTOMATIC,
  needs: AUTOMATIC,
  answers: AUTOMATIC,
  order: AUTOMATIC,
  turn: AUTOMATIC,
  current: CLEANUP,
  service: CLEANUP,
  age: CLEANUP,
};
