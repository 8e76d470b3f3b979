import type { StorageSpec } from '../../../lib/lab/spec.ts';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import { onBackupServer, withFrequentJob } from './frequent.ts';
import { GUESTS } from './guests.ts';
import {
  container,
  dead,
  entry,
  extra,
  fs,
  node,
  pin,
  reply,
  rights,
  tracked,
  saved,
  small,
  trap,
  withShell,
  yaml,
  type Fault,
} from './inject.ts';
import { healthyInventory, healthyWorld } from './run-doctor.ts';
import { twins } from './twins.ts';
import { WATCHDOGS } from './watchdogs.ts';

/** Times of four runs, `seconds` apart. */
function runs(seconds: number): number[] {
  return [3, 2, 1, 0].map((ago) => Date.UTC(2026, 10, 22, 12) - ago * seconds * 1000);
}

/** Notes, and faults that cannot be combined with the others because they need another cluster size or access. */
export const WORLDS: readonly Fault[] = [
  ['backup-more-often', (p) => saved(p)],
  [
    'endpoint-drops-errors',
    (p) => {
      yaml(p, 'https://10.0.0.16:8006', 'https://10.0.0.16:8443');
      trap(p, /lxc.999999999.config/, () => reply(null, 500, 'Internal Server Error'));
    },
  ],
  ['backup-five-minutes', onBackupServer],
  [
    'standby-behind',
    (p) => entry(p, 'ct2', 'standby: { node: pve3, maxDailyWrites: 1MiB }'),
    'standby-right',
    'standby-saved',
  ],
  ['backup-gap', (p) => withFrequentJob(p, { ages: [40, 45] })],
  [
    'backup-job-costly',
    (p) => {
      withFrequentJob(p);
      p.world = { ...p.world, vms: [{ vmid: 900, node: 'pve1', hostname: 'spare', running: false }] };
    },
    'unlisted',
  ],
  ['backup-history-short', (p) => withFrequentJob(p, { job: { prune: { 'keep-last': 7 } } })],
  ['only-runs', (p) => yaml(p, "http: 'http://10.0.0.104/'", 'runs: true')],
  ['state-volatile', (p) => fs(p, { kind: 'volatile', type: 'overlay' })],
  ['state-tracked', (p) => tracked(p, 'state')],
  [
    'secret-example',
    (p) => void (p.runner = { ...p.runner, placeholders: [{ text: 'an example topic', fix: 'replace it' }] }),
  ],
  ['secret-tracked', (p) => tracked(p, 'secret')],
  ['state-shared', (p) => fs(p, { kind: 'shared', type: 'nfs4' })],
  ['state-untried', (p) => fs(p, { kind: 'unknown', type: null })],
  [
    'runner-alone',
    (p) => {
      fs(p, { kind: 'cluster', type: 'pmxcfs' });
      // The ProxWarden host is a node, which is correct in this setup.
      p.runner = { ...p.runner, addresses: ['10.0.0.15'] };
      p.state.runners = { pve5: Date.UTC(2026, 10, 22, 12), pve6: Date.UTC(2026, 10, 22, 11, 50) };
    },
  ],
  [
    'upgrade-unfinished',
    (p) => {
      fs(p, { kind: 'cluster', type: 'pmxcfs' });
      p.runner = { ...p.runner, addresses: ['10.0.0.15'], upgradeWait: 'pve5 has been upgraded, and waits' };
    },
  ],
  [
    'state-torn',
    (p) => {
      fs(p, { kind: 'cluster', type: 'pmxcfs' });
      p.runner = { ...p.runner, addresses: ['10.0.0.15'] };
      for (const { name } of p.world.nodes) node(p, name, { version: name === 'pve4' ? '8.2.7' : '8.3.0' });
    },
    'onboot-unguarded',
  ],
  ['cron-rare', (p) => void (p.state.recentRuns = runs(3600))],
  [
    'cron-slow',
    (p) => {
      p.state.recentRuns = runs(60);
      entry(p, 'ct1', 'interval: 10s');
    },
  ],
  [
    'storage-full',
    (p) => {
      const smaller = (s: StorageSpec): StorageSpec => (s.id === 'nas' ? { ...s, sizeMiB: 300 } : s);
      p.world = { ...p.world, storages: p.world.storages.map(smaller) };
    },
  ],
  [
    'storage-missing',
    (p) =>
      // The cluster reports `available` for minutes after a node has lost the storage.
      trap(p, /GET .nodes.pve2.storage.nas.content/, () => reply(null, 500, "storage 'nas' is not online")),
  ],
  ['canaries-none', (p) => yaml(p, /canaries:.*/, 'canaries: []')],
  [
    'canaries-outside',
    (p) => {
      yaml(p, /canaries:.*/, 'canaries: [tcp:1.1.1.1:53, tcp:9.9.9.9:53]');
      for (const address of ['1.1.1.1:53', '9.9.9.9:53']) p.network.outside.add(address);
    },
  ],
  ['canaries-one', (p) => yaml(p, /canaries:.*/, 'canaries: [tcp:10.0.0.1:53]')],
  [
    'canary-guest',
    (p) => {
      yaml(p, /canaries:.*/, 'canaries: [tcp:10.0.0.101:80, tcp:10.0.0.1:53, tcp:10.0.0.9:8007]');
      p.files['notify.yaml'] = 'notify: { to: [ntfy: https://ntfy.sh/proxwarden-of-anna] }\n';
    },
  ],
  [
    'dependency-on-node',
    (p) => {
      const storages = p.world.storages.map((storage) =>
        storage.id === 'nas' ? { ...storage, type: 'nfs', server: '10.0.0.11' } : storage,
      );
      p.world = { ...p.world, storages };
    },
    'backup-loses-acls',
  ],
  [
    'alerts-on-node',
    (p) => void (p.files['notify.yaml'] = 'notify: { to: [ntfy: http://10.0.0.101/alerts] }\n'),
  ],
  [
    'buttons-on-node',
    (p) => {
      p.files['notify.yaml'] =
        'notify: { to: [ntfy: { url: env:NTFY_URL, confirm: true }, webhook: http://10.0.0.9/alerts] }\n';
    },
  ],
  [
    'canary-inside',
    (p) => {
      yaml(p, /canaries:.*/, 'canaries: [tcp:10.0.0.12:8006, tcp:10.0.0.12:22, tcp:10.0.0.1:53]');
      for (const port of [22, 8006]) p.network.outside.add(`10.0.0.12:${port}`);
    },
  ],
  // A token that may not even see the cluster gets a list of its missing privileges.
  ['privilege-missing', (p) => rights(p, '/', () => [])],
  [
    'credential-unusable',
    (p) =>
      void p.credentials.set('home', {
        problem: { text: 'the secret file x can be read by others', fix: 'chmod 600 x' },
      }),
  ],
  [
    'token-refused',
    (p) => void (p.world = { ...p.world, tokens: p.world.tokens.map((t) => ({ ...t, secret: 'another' })) }),
  ],
  ['endpoint-moved', (p) => yaml(p, '10.0.0.12:8006', '10.0.0.99:8006')],
  ['endpoint-silent', (p) => trap(p, /status @pve2$/, () => 'lost')],
  [
    'endpoint-no-quorum',
    (p) => {
      trap(p, /GET .cluster.status @pve6$/, () =>
        reply([
          { type: 'cluster', name: 'home', quorate: 0 },
          { type: 'node', name: 'pve6', online: 1, local: 1, ip: '10.0.0.16' },
        ]),
      );
      trap(p, /GET .cluster.ha.status.current @pve6$/, () => reply([{ type: 'quorum', quorate: 0 }]));
    },
  ],
  [
    'endpoint-foreign',
    (p) => {
      p.others.push({ ...healthyWorld([8], null), containers: [], backups: [] });
      yaml(p, 'https://10.0.0.16:8006', 'https://10.0.0.16:8006, https://10.0.0.18:8006');
    },
  ],
  [
    'tls-mismatch',
    (p) => {
      pin(p, 'another');
      p.refuse = () => 'its certificate fingerprint is another';
    },
  ],
  [
    'tls-fingerprint-shared',
    (p) => {
      pin(p, 'https://10.0.0.11:8006');
      p.refuse = (endpoint) =>
        endpoint.includes('10.0.0.11') ? null : 'its certificate fingerprint is another';
    },
  ],
  [
    'cluster-unseen',
    (p) => {
      small(p);
      dead(p, 'pve2');
    },
    'endpoint-silent',
  ],
  ['quorum-fragile', (p) => small(p)],
  ['qdevice-lost', (p) => small(p, { host: '10.0.0.9', connected: false }), 'quorum-fragile'],
  [
    'qdevice-unheard',
    (p) => {
      small(p, { host: '10.0.0.9' });
      p.meanwhile.push((lab) => lab.runDaemon('pve2', false));
    },
    'quorum-fragile',
  ],
  [
    'fence-wakes',
    (p) => {
      small(p, { host: '10.0.0.9' });
      yaml(
        p,
        /( {2}pve1:\n {4}fence:\n) {6}- http:\n.*\n.*\n/,
        '$1      - shelly: { host: 10.0.0.8, gen: 2 }\n',
      );
    },
  ],
  [
    'fence-timer',
    (p) =>
      yaml(
        p,
        /( {2}pve1:\n {4}fence:\n) {6}- http:\n.*\n.*\n/,
        '$1      - shelly: { host: 10.0.0.8, gen: 2, relay: 1 }\n',
      ),
  ],
  [
    'storage-low',
    (p) => {
      const full: StorageSpec = { id: 'thin', type: 'lvmthin', content: ['rootdir'], sizeMiB: 4, path: '' };
      p.world = { ...p.world, storages: [...p.world.storages, full] };
      rights(p, '/storage/thin', () => ['Datastore.Audit', 'Datastore.AllocateSpace']);
    },
  ],
  [
    'two-node',
    (p) => {
      small(p, { host: '10.0.0.9' });
      withShell(p);
      entry(p, 'ct1', 'failover: { restoreVia: shell }');
      p.shell = () => ({ kind: 'ended', exitCode: 0, output: 'two_node: 1' });
    },
  ],
  [
    'fence-untried',
    (p) => {
      small(p);
      withShell(p);
      yaml(p, 'canaries:', 'lowerVotes: after-fence\ncanaries:');
      p.tried = false;
    },
  ],
  [
    'watchdog-armed',
    (p) => {
      small(p);
      withShell(p);
      yaml(p, 'canaries:', 'lowerVotes: after-fence\ncanaries:');
      p.meanwhile.push(async (lab) => {
        await lab.admin('POST', '/cluster/ha/resources', ['sid=ct:102', 'state=started']);
        await lab.admin('DELETE', '/cluster/ha/resources/ct:102', []);
      });
    },
  ],
  [
    'ha-resets-node',
    (p) => {
      small(p);
      p.meanwhile.push(async (lab) => {
        await lab.admin('POST', '/cluster/ha/resources', ['sid=ct:102', 'state=started']);
      });
    },
    'quorum-fragile',
    'ha-managed',
  ],
  ['version-unmeasured', (p) => void (p.world = { ...p.world, version: '9.3.1' })],
  ['onboot-unguarded', (p) => rights(p, '/', () => ['Sys.Audit']), 'privilege-missing'],
  ['two-copies', (p) => yaml(p, 'auto: true', 'auto: true, proof: offline-accepted')],
  ['autostart-ours', (p) => yaml(p, 'auto: true', 'auto: true, autostart: proxwarden')],
  [
    'standalone',
    (p) => {
      p.world = healthyWorld([1], null);
      p.files['home.yaml'] = healthyInventory([1]);
    },
  ],
  [
    // The tokens lack Sys.AccessNetwork.
    'pair-unready',
    (p) => {
      const worldOfNode = (n: number): typeof p.world => {
        const world = healthyWorld([n], null);
        return {
          ...world,
          storages: world.storages.map((s) => (s.id === 'nas' ? { ...s, export: 'nas' } : s)),
        };
      };
      const file = (n: number, other: number): string =>
        healthyInventory([n])
          .replace('cluster: home', `cluster: pve${n}`)
          .replace(`nodes: [pve${n}]`, `nodes: [pve${other}/pve${other}]`);
      p.world = worldOfNode(1);
      p.others.push(worldOfNode(2));
      p.files['home.yaml'] = file(1, 2);
      p.files['other.yaml'] = file(2, 1);
      p.files['pair.yaml'] =
        'pair: { nodes: [pve1, pve2], acceptRisk: unseen-power-on, plugsRestoreLastState: true }\n';
    },
    'pair-risk',
    'pair-no-delay',
  ],
  ['unread', (p) => trap(p, /GET .nodes.pve3.storage.nas.content/, () => reply(null, 500, 'got timeout'))],
  [
    'backup-hook',
    (p) => {
      const nodes = p.world.nodes.map((each) => ({ ...each, hook: { script: '/usr/local/bin/upload' } }));
      p.world = { ...p.world, nodes };
    },
  ],
  [
    'backup-freezes-fuse',
    (p) => {
      const containers = p.world.containers.map((each) => ({ ...each, config: { features: 'fuse=1' } }));
      p.world = { ...p.world, containers };
    },
  ],
  [
    'backup-loses-acls',
    (p) => {
      const storages = p.world.storages.map((s): StorageSpec => (s.id === 'nas' ? { ...s, type: 'nfs' } : s));
      p.world = { ...p.world, storages };
    },
  ],
  [
    'restore-slow',
    (p) => {
      container(p, 102, { diskMiB: 20_000, usedMiB: 15_000 });
      entry(p, 'ct2', 'failover: { restoreTimeout: 1m }');
    },
  ],
  ['unread', (p) => trap(p, /GET .cluster.backup /, () => reply(null, 500, 'no such thing'))],
  [
    'node-outside',
    (p) =>
      void p.meanwhile.push((lab, clock) => {
        lab.link('pve3', false);
        return clock.sleep(20_000);
      }),
    'endpoint-no-quorum',
  ],
  [
    'node-offline',
    (p) => {
      dead(p, 'pve6');
      // Earlier runs have seen these MACs. Without them, its backups cannot be distinguished from another guest's.
      const macs = ['BC:24:11:00:00:6A'];
      const identity = {
        cluster: 'home',
        vmid: 106,
        macs,
        ips: [],
        onboot: true,
        memMax: null,
        readAt: 0,
      };
      p.state.containers['ct6'] = { ...emptyGuestState(), identity };
    },
    'check-fails',
  ],
  [
    'backup-job-of-copy',
    (p) => {
      twins(p, undefined, 102);
      p.others[0] &&= { ...p.others[0], jobs: [{ id: 'nightly', storage: 'other', schedule: '21:00' }] };
    },
    'standalone',
    'onboot-unguarded',
    'backup-job-elsewhere',
  ],
  [
    'node-unlisted',
    (p) => void (p.files['home.yaml'] = healthyInventory([1, 2, 3, 4, 5, 6])),
    'endpoint-missing',
    'unlisted',
  ],
  [
    'address-shared',
    (p) => {
      yaml(p, / {2}ct7:\n.*\n.*\n.*\n/, '');
      container(p, 107, {
        config: { net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:0F:0F:0F,ip=10.0.0.101/24' },
      });
    },
    'unlisted',
  ],
  [
    'check-other-guest',
    (p) => {
      yaml(p, / {2}ct7:\n.*\n.*\n.*\n/, '');
      yaml(p, 'vmid: 101', 'vmid: 107');
    },
    'check-elsewhere',
    'unlisted',
  ],
  ['backup-directory-shared', (p) => twins(p), 'standalone', 'onboot-unguarded'],
  [
    'backup-passed-disk',
    (p) => {
      const config = { scsi1: '/dev/disk/by-id/ata-A,size=64M' };
      p.world = { ...p.world, vms: [{ vmid: 201, node: 'pve1', hostname: 'files', running: true, config }] };
      extra(p, 'files', 'vmid: 201\n    nodes: [pve2]\n    checks: [runs: true]');
    },
    'restore-loses',
    'only-runs',
  ],
  [
    'pci-storage',
    (p) => {
      const pci = [
        { id: '0000:01:00.0', class: '0x010601', name: 'ASM1166' },
        { id: '0000:02:00.0', class: '0x030000', name: 'GP107' },
      ];
      const config = { hostpci0: '01:00.0', hostpci1: '0000:02:00,pcie=1' };
      p.world = {
        ...p.world,
        nodes: p.world.nodes.map((each) => ({ ...each, pci })),
        vms: [{ vmid: 201, node: 'pve1', hostname: 'files', running: true, config }],
      };
      extra(p, 'files', 'vmid: 201\n    nodes: [pve2]\n    checks: [runs: true]');
    },
    'pci-device',
    'backup-missing',
    'restore-blocked',
    'only-runs',
  ],
  ...GUESTS,
  ...WATCHDOGS,
];
