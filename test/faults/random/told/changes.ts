/** Everyday changes of the inventory and in Proxmox VE, as in `faults/changes/table.ts`. The owner later reverts a mistake. */

import type { Home } from '../default-setup/home.ts';
import { CREATE_GIT, edit, fault, move, type Action, type Fault } from './faults.ts';

const edited = (from: string | RegExp, to: string): Fault => fault('inventory', edit(from, to), []);
const mistake = (trouble: string, from: string, to: string): Fault =>
  fault('inventory', edit(from, to), edit(to, from), { trouble });

/** The old lines remain as a comment, from which they are restored. */
function replaced(lines: RegExp, by: string, more: Partial<Fault> = {}): Fault {
  return fault('inventory', edit(lines, `${by}#old $&`), edit(/^.*#old /gm, ''), more);
}

const RENAMED = replaced(/^cluster:/m, 'cluster: cellar ', {
  risk: 'cluster-name',
  endedBy: /proxwarden validate/,
});
const isToldToRename = ({ stage }: Home): boolean =>
  stage.ntfy.received.some(({ message }) => message.includes('change the name back to cellar'));

const WEB_TARGETS = /(?<=vmid: 101\n).*/;
const WIKI = '\nguests:\n  wiki: { vmid: 120, nodes: [pve1], checks: [ping: 10.0.0.120] }\n';

const INVENTORY: Readonly<Record<string, Fault>> = {
  'file-renamed': fault('inventory', move('inventory/home.yaml', 'inventory/lab.yml'), []),
  'entry-renamed': fault('inventory', ({ editor }, { guest }) => editor.rename(guest), []),
  'entry-readded': fault(
    'inventory',
    [
      edit(/^( {2}hass:.*\n)(.*\n)(.*\n)(.*\n)/m, '#old $1#old $2#old $3#old $4#old '),
      70,
      edit(/#old /g, ''),
    ],
    [],
    { risk: 'identity hass' },
  ),
  'check-replaced': edited('http: http://10.0.0.101/', 'tcp: 10.0.0.101:80'),
  'targets-reordered': edited(/\[ (pve\d), (pve\d)/g, '[ $2, $1'),
  'failback-mode': edited(/^ {2}failback: .*\n/m, ''),
  'auto-on': fault('inventory', edit('auto: false', 'auto: true'), edit('auto: true', 'auto: false'), {
    risk: 'auto',
  }),
  // The notes of a copy keep the name that the cluster had at the time.
  'cluster-renamed': {
    ...RENAMED,
    end: [...RENAMED.end, 180, { when: isToldToRename, actions: [...RENAMED.begin, Infinity] }],
  },
  'wrong-vmid': mistake('entry web', 'vmid: 101', 'vmid: 110'),
  'taken-vmid': mistake('inventory', 'web:\n    vmid: 101', 'web:\n    vmid: 102'),
  'wrong-entry': mistake('entry wiki', '\nguests:\n', WIKI),
  'wrong-check': mistake('entry web', '//10.0.0.101/', '//10.0.0.101:81/'),
  'wrong-target': replaced(WEB_TARGETS, '    nodes: [pve1, pve2, attic] ', { trouble: 'targets' }),
  'one-target': replaced(WEB_TARGETS, '    nodes: [pve1] ', { risk: 'targets' }),
  'no-fences': replaced(/^nodes:|^ {2}pve\d: .*/gm, '', { risk: 'fences', only: 'three' }),
  'one-endpoint': replaced(/^ +- https:..10.0.0.1[23]/gm, '', { risk: 'endpoints' }),
  'wrong-canary': mistake('gateway', 'ping:10.0.0.1 ', 'ping:10.0.0.77 '),
  'wrong-storage': mistake('backup-storage', 'storage: nas ', 'storage: nass '),
  'added-storage': replaced(/^ +storage: nas/m, '    storage: [nas, local] ', { risk: 'backup-storage' }),
  'wrong-pool': mistake('targets', 'restoreStorage: local-lvm', 'restoreStorage: lvm'),
  'short-max-age': mistake('schedule', 'maxAge: 26h', 'maxAge: 20h'),
};

const configure = (fields: string): Action => `api PUT CURRENT/config ${fields}`;
const nic = (mac: number, host: number, bridge = 'vmbr0'): string =>
  `net0=name=eth0,bridge=${bridge},gw=10.0.0.1,hwaddr=BC:24:11:00:00:${mac},ip=10.0.0.${host}/16,type=veth`;
const BACK_UP = '$ backup GUEST';

function reconfigured(trouble: string, fields: string, reverted: string): Fault {
  return fault('guest', configure(fields), [configure(reverted), BACK_UP], { trouble, guest: 'web' });
}

const GUESTS: Readonly<Record<string, Fault>> = {
  notes: fault('guest', configure('description=Mine tags=prod'), []),
  memory: fault('guest', configure('memory=2048'), []),
  protection: fault('guest', configure('protection=1'), []),
  'new-mac': fault('guest', configure(nic(50, 101)), ['$ adopt GUEST VMID', BACK_UP], {
    trouble: 'identity GUEST',
    guest: 'web',
    endedBy: /adopt/,
  }),
  bridge: reconfigured('targets', 'net1=name=eth1,bridge=vmbr7,type=veth', 'delete=net1'),
  'bind-mount': reconfigured('mount GUEST', 'mp0=/mnt/media,mp=/media', 'delete=mp0'),
  'ha-managed': fault(
    'guest ha',
    'api POST /cluster/ha/resources sid=ct:VMID state=started',
    '# ha-manager remove ct:VMID',
    { trouble: 'ha GUEST', guest: 'web', endedBy: /^ha-manager remove/ },
  ),
  'new-guest': fault(
    'guest',
    [...CREATE_GIT, `# pct set 104 --${nic(14, 104).replace('=', ' ')}`, '# pct start 104'],
    ['stop 104 by hand', 'destroy 104 by hand'],
    { risk: 'unlisted', only: 'two' },
  ),
};

function jobChanged(fields: string, reverted: string, harm: Partial<Fault> = { trouble: 'schedule' }): Fault {
  const path = 'api PUT /cluster/backup/nightly';
  return fault('job', `${path} ${fields}`, `${path} ${reverted}`, { ...harm, after: ['$ backup'] });
}

const DATACENTER: Readonly<Record<string, Fault>> = {
  'job-local': jobChanged('storage=local', 'storage=nas', { trouble: 'schedule local' }),
  'job-weekly': jobChanged('schedule=sat', 'schedule=21:00'),
  // The excluded copy may be replaced. If it is not, the lab shows its old backup.
  'job-excludes': jobChanged('exclude=VMID', 'delete=exclude', { risk: 'schedule' }),
  'token-deleted': fault(
    'token',
    'api DELETE /access/users/proxwarden@pve/token/cli',
    ['api GET /version', '$ init --new-token --cluster home'],
    { trouble: 'token', endedBy: /--new-token/ },
  ),
};

export const CHANGES = { ...INVENTORY, ...GUESTS, ...DATACENTER };
