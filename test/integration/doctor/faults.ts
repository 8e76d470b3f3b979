import type { DrillResult } from '../../../lib/model/copies/drill.ts';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import { standbyOf } from '../state/standby-parts.ts';
import { type Fault, container, entry, extra, fs, jobOf, node, rights, yaml } from './inject.ts';

const DAY_MS = 86_400_000;

/** Each fault affects a different object, so that all of them can be combined. */
export const FAULTS: readonly Fault[] = [
  ['state-unusable', (p) => void (p.runner = { ...p.runner, stateProblem: 'EACCES' })],
  ['state-unsafe', (p) => fs(p, { kind: 'refused', type: 'cifs', why: 'it makes no links' })],
  ['cron-silent', (p) => void (p.state.lastRunAt = Date.UTC(2026, 10, 22, 9))],
  [
    'paused',
    (p) =>
      void (p.state.paused = { since: Date.UTC(2026, 9, 22), until: null, by: 'anna', reason: 'new switch' }),
  ],
  ['notify-none', (p) => void delete p.files['notify.yaml']],
  ['runner-on-node', (p) => void (p.runner = { ...p.runner, addresses: ['10.0.0.15'] })],
  ['runner-in-container', (p) => void (p.runner = { ...p.runner, macs: ['BC:24:11:00:00:69'] })],
  ['canary-silent', (p) => void p.network.outside.delete('10.0.0.9:8007')],
  ['privilege-missing', (p) => rights(p, '/vms', (names) => names.filter((name) => name !== 'VM.PowerMgmt'))],
  [
    'token-expires',
    (p) =>
      void (p.world = {
        ...p.world,
        tokens: p.world.tokens.map((t) => ({ ...t, expire: Date.UTC(2026, 10, 25) / 1000 })),
      }),
  ],
  ['endpoint-missing', (p) => yaml(p, ', https://10.0.0.13:8006', '')],
  [
    'tls-expires',
    (p) => {
      const before = p.certificate;
      p.certificate = (endpoint) => {
        const seen = before(endpoint);
        return seen === null || !endpoint.includes('10.0.0.11')
          ? seen
          : { ...seen, expires: Date.UTC(2026, 10, 22, 12) + 3 * DAY_MS };
      };
    },
  ],
  [
    'tls-insecure',
    (p) => yaml(p, 'token: env:PROXWARDEN_TOKEN', 'token: env:PROXWARDEN_TOKEN\n  tls: { insecure: true }'),
  ],
  ['clock-off', (p) => node(p, 'pve3', { clockOffsetSeconds: -90 })],
  ['version-mixed', (p) => node(p, 'pve4', { version: '7.4.1' }), 'version-unsupported', 'onboot-unguarded'],
  ['fence-silent', (p) => yaml(p, /(pve3:[^]*?)field: ison/, '$1field: nosuch')],
  ['fence-reads-off', (p) => yaml(p, /(pve4:[^]*?)off: false/, '$1off: true')],
  [
    'fence-missing',
    (p) => yaml(p, / {2}pve5:\n {4}fence:\n[^]*?\n {2}pve6/, '  pve5: { fence: [] }\n  pve6'),
  ],
  [
    'fence-shared',
    (p) =>
      yaml(p, "'http://10.0.0.8/plug/pve2/relay?turn=off'", "'http://10.0.0.8/plug/pve1/relay?turn=off'"),
  ],
  ['fence-of-nobody', (p) => yaml(p, 'nodes:\n', 'nodes:\n  pve9:\n    fence: [manual]\n')],
  [
    'limits-low',
    (p) => {
      yaml(p, 'defaults:', 'limits: { failoversPerHour: 1 }\ndefaults:');
      for (const vmid of ['101', '102'])
        yaml(p, `vmid: ${vmid}`, `vmid: ${vmid}\n    failover: { proof: offline-accepted }`);
      container(p, 102, { node: 'pve1' });
    },
  ],
  [
    'storage-missing',
    (p) => {
      const second = { id: 'nas2', path: '/mnt/nas2', content: ['backup'], shared: true, nodes: ['pve7'] };
      p.world = {
        ...p.world,
        storages: [...p.world.storages, second],
        backups: [...(p.world.backups ?? []), { vmid: 107, storage: 'nas2', ageSeconds: 3600 }],
        jobs: [...(p.world.jobs ?? []), { id: 'to-nas2', storage: 'nas2', schedule: '22:00', vmids: [107] }],
      };
      rights(p, '/storage/nas2', () => ['Datastore.Audit', 'Datastore.AllocateSpace']);
      entry(p, 'ct7', 'backup: { storage: nas2 }');
    },
  ],
  ['restore-blocked', (p) => container(p, 102, { memoryMiB: 7000 })],
  [
    'restore-loses',
    (p) => {
      const config = { 'lxc.idmap': 'u 0 100000 65536' };
      container(p, 101, { config });
    },
  ],
  [
    'backup-storage-local',
    (p) => {
      p.world = {
        ...p.world,
        storages: [...p.world.storages, { id: 'disk', path: '/mnt/disk', content: ['backup'] }],
        jobs: [
          ...(p.world.jobs ?? []),
          { id: 'to-disk', storage: 'disk', schedule: '22:00', vmids: [106], prune: { 'keep-last': 2 } },
        ],
        backups: [...(p.world.backups ?? []), { vmid: 106, storage: 'disk', ageSeconds: 7200 }],
      };
      rights(p, '/storage/disk', () => ['Datastore.Audit', 'Datastore.AllocateSpace']);
      entry(p, 'ct6', 'backup: { storage: disk }');
    },
  ],
  [
    'container-missing',
    (p) => extra(p, 'gone', 'vmid: 999\n    nodes: [pve2]\n    checks: [tcp: "10.0.0.1:53"]'),
  ],
  ['container-locked', (p) => container(p, 104, { config: { lock: 'backup' } })],
  [
    'hands-off',
    (p) =>
      void (p.state.containers['ct3'] = {
        ...emptyGuestState(),
        error: { at: 0, operation: 'op-1', reason: 'the copy did not answer' },
      }),
  ],
  ['drill-right', (p) => entry(p, 'ct2', 'drill: { every: 7d, between: 01:00-05:00 }')],
  ['standby-right', (p) => entry(p, 'ct6', 'standby: { node: pve7 }')],
  [
    'standby-old',
    (p) => {
      entry(p, 'ct7', 'standby: { node: pve1 }');
      const failed = { at: 0, newest: null, problem: 'ct7 gets no standby: home/pve1: no room' };
      p.standbys = { lookedAt: 0, standbys: [], ...p.standbys, containers: { ct7: failed } };
    },
    'standby-right',
  ],
  [
    'standby-touched',
    (p) => {
      const touched = standbyOf('ct4', { vmid: 999_100_104, kept: 'somebody has started it' });
      p.standbys = { lookedAt: 0, containers: {}, ...p.standbys, standbys: [touched] };
      const there = { vmid: touched.vmid, node: touched.node, hostname: 'ct4', running: false, config: {} };
      p.world = { ...p.world, containers: [...p.world.containers, there] };
    },
  ],
  [
    'restore-left',
    (p) => {
      const half = {
        vmid: 999_100_101,
        node: 'pve2',
        hostname: '',
        running: false,
        config: { lock: 'create' },
      };
      p.world = { ...p.world, containers: [...p.world.containers, half] };
    },
  ],
  [
    'drill-left',
    (p) => {
      const copy = {
        vmid: 999_000_101,
        node: 'pve2',
        hostname: 'ct1',
        running: false,
        tags: ['proxwarden-drill'],
      };
      p.world = { ...p.world, containers: [...p.world.containers, copy] };
    },
  ],
  [
    'drill-failed',
    (p) => {
      const last: DrillResult = {
        operation: 'op-2',
        at: 0,
        failure: 'it started, and stopped by itself within 2 s',
        level: 'starts',
        cluster: 'home',
        node: 'pve3',
        volid: 'nas:backup/x.tar.zst',
        backupAt: 0,
        restoreMs: 1,
        startMs: 1,
        answerMs: null,
        without: [],
        unasked: [],
      };
      p.drilled['ct2'] = { last, passed: null };
    },
  ],
  [
    'onboot-lost',
    (p) => {
      container(p, 104, { onboot: false });
      p.state.containers['ct4'] = { ...emptyGuestState(), onbootOwed: true };
    },
  ],
  [
    'ha-managed',
    (p) =>
      void p.meanwhile.push(async (lab) => {
        await lab.admin('POST', '/cluster/ha/resources', ['sid=ct:103', 'state=started']);
      }),
  ],
  ['candidate-unknown', (p) => yaml(p, 'nodes: [pve3]', 'nodes: [pve3, pve33]')],
  ['check-fails', (p) => void p.network.forced.set('10.0.0.103:80', 'refused')],
  [
    'check-elsewhere',
    (p) => {
      yaml(p, 'http://10.0.0.104/', 'http://10.0.0.200/');
      p.network.outside.add('10.0.0.200:80');
    },
  ],
  [
    'backup-missing',
    (p) => void (p.world = { ...p.world, backups: (p.world.backups ?? []).filter((b) => b.vmid !== 102) }),
  ],
  [
    'backup-old',
    (p) =>
      void (p.world = {
        ...p.world,
        backups: (p.world.backups ?? []).map((b) => (b.vmid === 103 ? { ...b, ageSeconds: 30 * 3600 } : b)),
      }),
  ],
  ['backup-unusable', (p) => entry(p, 'ct5', 'macs: ["02:00:00:00:00:01"]'), 'drift'],
  [
    'backup-damaged',
    (p) => {
      const notes = 'nightly\nProxWarden: damaged, tar: Unexpected EOF in archive';
      p.world = {
        ...p.world,
        backups: [...(p.world.backups ?? []), { vmid: 104, storage: 'nas', ageSeconds: 600, notes }],
      };
    },
  ],
  ['backup-leaves-out', (p) => node(p, 'pve6', { excludePath: '/tmp/?*,/var/lib/docker' })],
  [
    'backup-small',
    (p) => {
      const more = [
        { vmid: 101, storage: 'nas', ageSeconds: 600, truncated: true },
        { vmid: 101, storage: 'nas', ageSeconds: 90_000 },
        { vmid: 101, storage: 'nas', ageSeconds: 180_000 },
      ];
      p.world = { ...p.world, backups: [...(p.world.backups ?? []), ...more] };
    },
  ],
  ['backup-job-missing', (p) => jobOf(p, 101, null)],
  ['backup-job-disabled', (p) => jobOf(p, 102, { enabled: false })],
  ['backup-job-elsewhere', (p) => jobOf(p, 103, { storage: 'other' })],
  ['backup-job-rare', (p) => jobOf(p, 104, { schedule: 'sun 03:00' })],
  ['backup-job-prunes', (p) => jobOf(p, 105, { prune: { 'keep-last': 1 } })],
];
