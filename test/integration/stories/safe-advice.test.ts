/** Advice that an owner follows literally loses no backup, link or setting, and starts no second copy. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { settingsRepair } from '../../../lib/decide/placement/dropped-settings.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { AUTOMATIC, KINDS, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const Doctor = z.object({
  findings: z.array(
    z.object({ id: z.string(), fix: z.string().nullable(), commands: z.array(z.string()).default([]) }),
  ),
});

async function findings(stage: Stage, ...ids: string[]): Promise<z.infer<typeof Doctor>['findings']> {
  return Doctor.parse(await stage.json(['doctor'])).findings.filter(({ id }) => ids.includes(id));
}

const FREQUENT = { id: 'often', schedule: '*/15', prune: { 'keep-last': 12, 'keep-daily': 7 } };
const CREATE = 'pvesh create /cluster/backup --vmid 101 --storage nas --schedule';
const KEEP = '--mode snapshot --compress zstd --prune-backups keep-last=12,keep-daily=7';
const EXCLUDE = 'pvesh set /cluster/backup/often --exclude 101';

for (const [setup, jobs, maxAge, commands] of [
  ['its only job', [FREQUENT], '26h', [`${CREATE} 03:00 ${KEEP}`]],
  ['its only job, which lists it', [{ ...FREQUENT, vmids: [101] }], '26h', [`${CREATE} 03:00 ${KEEP}`]],
  ['one of two frequent jobs', [FREQUENT, { ...FREQUENT, id: 'twin' }], '26h', [`${CREATE} 03:00 ${KEEP}`]],
  ['a job beside a nightly one', [FREQUENT, { id: 'nightly' }], '26h', [EXCLUDE]],
  ['the only job that meets maxAge', [FREQUENT, { id: 'nightly' }], '3h', [`${CREATE} hourly ${KEEP}`]],
  ['a job that maxAge needs', [FREQUENT], '40m', []],
] as const)
  test(`a guest that is costly in ${setup} keeps a job`, () =>
    playHome(
      {
        kind: 'qemu',
        entry: `backup: { maxAge: ${maxAge} }, checks: [http: 'http://10.0.0.101/']`,
        world: { jobs: jobs.map((job) => ({ ...job, vmids: 'vmids' in job ? [...job.vmids] : undefined })) },
      },
      [
        'stop 101 by hand',
        'cron',
        async (stage) =>
          assert.deepEqual((await findings(stage, 'backup-job-costly'))[0]?.commands, commands),
      ],
    ));

const lockForMigration: StoryStep = ({ lab }) => lab.editConfig(101, (text) => `lock: migrate\n${text}`);
const IF_MOVED = /^if you have moved web out of the cluster, set `mode: off`/i;

for (const kind of KINDS) {
  test(`doctor does not tell a guest (${kind}) that was moved out of the cluster to start`, () =>
    playHome({ kind }, [
      'cron',
      'at 10.0.0.101:80 ok',
      'crash 101',
      lockForMigration,
      'cron',
      async (stage) => {
        const found = await findings(stage, 'container-stopped', 'container-locked');
        assert.equal(found.length, 2);
        for (const { fix, commands } of found) {
          assert.match(fix ?? '', IF_MOVED);
          assert.deepEqual(
            commands.filter((command) => command.includes('start')),
            [],
          );
        }
      },
    ]));

  test(`the alert about a migration's lock (${kind}) names mode: off, and then the unlock`, () =>
    playHome({ ...AUTOMATIC, kind }, [
      'cron',
      'crash 101',
      lockForMigration,
      'cron 5',
      'expect no calls',
      'expect mail /→ If you have moved web [^\\n]*mode: off[^\\n]* unlock 101/',
    ]));
}

const net1 = (vmid: number, more = '') => ({
  net1: `name=eth1,bridge=vmbr1,hwaddr=BC:24:11:00:01:${vmid - 90},type=veth${more}`,
});

/** web and db are on vmbr1 of pve1. */
function bridged({ ports = '', db = {}, isListed = true } = {}): Home {
  return {
    config: net1(101),
    world: {
      nodes: ['pve1', 'pve2', 'pve3'].map((name) => ({
        name,
        bridges: [{ name: 'vmbr0' }, { name: 'vmbr1', ports }],
      })),
      containers: [
        { vmid: 102, name: 'db', node: 'pve1', serves: ['tcp 10.0.0.102:5432'], config: net1(102), ...db },
      ],
      backups: [101, 102].map((vmid) => ({ vmid, age: '4h' })),
    },
    more: isListed ? '  db: { vmid: 102, nodes: [pve2, pve3], checks: [tcp:10.0.0.102:5432] }' : '',
  };
}

for (const [when, home, guests, isNamed] of [
  ['db stays', bridged(), 'web', true],
  ['db stays, and is not in the inventory', bridged({ isListed: false }), 'web', true],
  ['db moves too', bridged(), 'web db', false],
  ['db is stopped', bridged({ db: { running: false } }), 'web', false],
  ['db is on another bridge', bridged({ db: { config: {} } }), 'web', false],
  ['the bridge has a port', bridged({ ports: 'eth1' }), 'web', false],
] as const)
  test(`a planned move ${isNamed ? 'names' : 'does not name'} a bridge if ${when}`, () =>
    playHome(home, [
      'cron',
      ...[' --dry-run', ' --yes'].flatMap((flag) => [
        `run failover ${guests} --planned --to pve2${flag}`,
        `expect ${isNamed ? '' : 'not '}said /vmbr1 has no port/`,
      ]),
      'expect running web on pve2',
    ]));

test('a bridge without a port blocks no recovery', () =>
  playHome(bridged(), [
    'cron',
    'kill pve1',
    'cron 3',
    'run failover --node pve1 --confirm-off pve1 --yes',
    'expect answers web',
    'expect answers db',
  ]));

test('the command that restores raw lines writes them outside a snapshot’s section', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'proxwarden-config-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const [file, config] = [join(dir, '101.conf'), 'hostname: web\n\n[before]\nhostname: web\n'];
  writeFileSync(file, config);
  const dropped = [
    { key: 'lxc.cgroup2.devices.allow', value: 'c 188:* rwm' },
    { key: 'lxc.mount.entry', value: String.raw`/srv/it's\040here srv none bind` },
  ];
  const [, command = ''] = textOf(settingsRepair(dropped, { node: 'pve1', vmid: 101 })).split('`');
  execFileSync('sh', ['-c', command.replace('/etc/pve/nodes/pve1/lxc', dir)]);
  assert.equal(
    readFileSync(file, 'utf8'),
    dropped.map(({ key, value }) => `${key}: ${value}\n`).join('') + config,
  );
});
