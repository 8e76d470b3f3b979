/** Faults of guests, their backups and their copies that cannot be combined with the other faults. */

import { DRILL_POOL } from '../../../lib/model/cluster/roles.ts';
import { formatLineage, PROXWARDEN_TAG } from '../../../lib/model/copies/lineage.ts';
import { restored } from '../../support/times/journals.ts';
import {
  container,
  entry,
  jobOf,
  listAlone,
  rights,
  small,
  storage,
  takenOver,
  unplugged,
  withShell,
  yaml,
  type Fault,
} from './inject.ts';

export const GUESTS: readonly Fault[] = [
  ['container-template', (p) => container(p, 105, { template: true, running: false }), 'check-fails'],
  ['container-stopped', (p) => void p.meanwhile.push((lab) => lab.stopByHand(105)), 'check-fails'],
  [
    'drift',
    (p) => {
      const description = formatLineage({
        container: 'other',
        cluster: 'home',
        node: 'pve2',
        vmid: 1_000_101,
        epoch: 1,
        supersedes: 'pve1/150@0',
        operation: 'op',
        source: 'nas:x',
        phase: 'live',
        at: 0,
      });
      const copy = { vmid: 1_000_101, node: 'pve2', hostname: 'other', tags: [PROXWARDEN_TAG], description };
      p.world = { ...p.world, containers: [...p.world.containers, copy] };
    },
  ],
  [
    'vmid-taken',
    (p) => {
      listAlone(p, '901');
      const other = { vmid: 901, node: 'pve2', hostname: 'somebody', running: true, ip: '10.0.0.250/24' };
      p.world = { ...p.world, containers: [...p.world.containers, other] };
    },
  ],
  ['vmids-low', (p) => listAlone(p, '901, 902')],
  ['storage-content', (p) => void (p.world = storage(p, 'nas', { content: ['iso'] })), 'backup-missing'],
  // The container fills the storage of its own node, which is another container's target.
  ['restore-tight', (p) => container(p, 105, { diskMiB: 300_000, usedMiB: 100 })],
  ['guest-disk-full', (p) => container(p, 105, { diskMiB: 100, usedMiB: 99 })],
  ['restore-blocked', (p) => entry(p, 'ct1', 'failover: { restoreStorage: nas }')],
  ['restore-blocked', (p) => container(p, 104, { config: { mp0: '/srv/data,mp=/data' } })],
  ['candidate-none', (p) => yaml(p, 'nodes: [pve2]', 'nodes: [pve1]')],
  [
    'home-unnamed',
    (p) => {
      small(p, { host: '10.0.0.9' });
      yaml(p, 'nodes: [pve2, pve1]', 'nodes: [pve2]');
    },
  ],
  ['cron-never', (p) => void (p.state.lastRunAt = null)],
  ['privilege-excess', (p) => rights(p, '/', (names) => [...names, 'Sys.Modify'])],
  ['privilege-excess', (p) => rights(p, '/vms', (names) => [...names, 'VM.GuestAgent.Unrestricted'])],
  [
    'fence-not-armed',
    (p) =>
      yaml(p, /( {2}pve1:\n {4}fence:\n) {6}- http:\n.*\n.*\n/, '$1      - ha-watchdog\n      - manual\n'),
  ],
  ['fence-manual', (p) => void (p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '', 'pve6'))],
  [
    'bystanders',
    (p) =>
      void (p.world = {
        ...p.world,
        containers: [...p.world.containers, { vmid: 200, node: 'pve1', hostname: 'games', running: true }],
      }),
    'unlisted',
  ],
  ['replica-newer', (p) => void (p.world = { ...p.world, replicated: [101], replicas: [101] }), 'replicated'],
  ['replicated', (p) => void (p.world = { ...p.world, replicated: [101] })],
  [
    'disk-shared',
    (p) => {
      const san = { id: 'san', path: '/mnt/san', content: ['rootdir'], shared: true };
      p.world = { ...p.world, storages: [...p.world.storages, san] };
      container(p, 102, { storage: 'san' });
      rights(p, '/storage/san', () => ['Datastore.Audit']);
    },
  ],
  [
    'shell-silent',
    (p) => {
      withShell(p);
      entry(p, 'ct1', 'failover: { restoreVia: shell }');
      p.shell = (node) =>
        node === 'pve3'
          ? { kind: 'not-sent', why: 'ssh does not reach 10.0.0.13' }
          : { kind: 'ended', exitCode: 0, output: '' };
    },
  ],
  [
    'same-vmid-blocked',
    (p) => {
      withShell(p);
      entry(p, 'ct1', 'failover: { identity: same-vmid }');
      p.world = { ...p.world, replicated: [101] };
    },
    'replicated',
  ],
  ['auto-off', (p) => entry(p, 'ct4', 'failover: { auto: false }')],
  [
    'standby-saved',
    (p) => {
      entry(p, 'ct1', 'standby: { node: pve2 }');
      rights(p, '/vms', (names) => [...names, 'VM.Config.Network']);
    },
  ],
  [
    'standby-in-pool',
    (p) => {
      takenOver(p, DRILL_POOL);
      rights(p, `/pool/${DRILL_POOL}`, () => ['VM.Config.Network']);
    },
    'check-fails',
    'backup-missing',
    'standby-saved',
  ],
  ['standby-worth', (p) => void p.journals.push(restored('other', 0.1))],
  [
    'standby-small',
    (p) => {
      entry(p, 'ct1', 'standby: { node: pve2 }');
      p.journals.push(restored('other', 100));
    },
    'standby-right',
    'standby-saved',
  ],
  ['backup-job-not-copies', (p) => jobOf(p, 104, {})],
];
