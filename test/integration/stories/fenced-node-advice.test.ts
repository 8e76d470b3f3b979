/** The messages about a fenced node are safe to obey when they arrive. */

import { test } from 'node:test';
import { loadScenario } from '../../support/harness/scenario.ts';
import { Stage } from '../../support/harness/stage.ts';
import { perform, playOn } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { play } from '../../support/reads/play.ts';

const MAIL =
  "notify: { to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }] }\n";
const SCENARIO = 'long-recovery-is-announced';

test('the advice to power a node on arrives with the last of its guests', () =>
  play(SCENARIO, [
    'cron',
    'kill pve1',
    'cron 10 --detach',
    'expect running web on pve2',
    'expect nothing runs of cloud',
    'expect 0 mails of /power it on/',
    'cron 8 --detach',
    'expect running cloud on pve2',
    'expect 1 mails of /cloud is up again[^]*power it on/',
    'expect 0 mails of /was delayed/',
    'revive pve1',
    'cron 4',
    'expect 1 mails of /proxwarden failback/',
  ]));

test('no failback is advised if nothing has moved', () =>
  play(SCENARIO, [
    'cron',
    ...[101, 102, 103].map((vmid) => `each restore of ${vmid} fails with no space`),
    'kill pve1',
    'cron 12',
    'expect plug pve1 off',
    'expect 1 mails of /pve1 is powered off: find out|Also: \\S+ pve1 is powered off|\\] pve1 is powered off/',
    'revive pve1',
    'cron 6',
    'expect running web on pve1',
    'expect 0 mails of /proxwarden failback/',
  ]));

test('a VM that has recovered on its second target is not called down again', async () => {
  const world = WorldFile.parse({
    throughputMiB: 500,
    storages: [
      { id: 'local', type: 'lvmthin', content: ['rootdir', 'images'], sizeMiB: 400_000 },
      { id: 'nas', type: 'pbs', content: ['backup'], shared: true, sizeMiB: 1_000_000 },
    ],
    containers: [{ vmid: 102, name: 'db', node: 'pve2', serves: ['tcp 10.0.0.102:5432'] }],
    vms: [{ vmid: 201, name: 'home', node: 'pve1', diskMiB: 15_000, serves: ['http 10.0.0.201:8123'] }],
    backups: [{ vmid: 201, age: '4h' }],
  });
  const stage = new Stage(world, { inventory: `${loadScenario('vm-node-dies').inventory}${MAIL}` });
  await playOn(stage, () =>
    perform(
      stage,
      'cron',
      'kill pve1',
      'after /POST .nodes.pve2.qemu /: in 10s: kill the qmrestore of 1000201',
      'cron 4',
      'expect running home on pve3',
      'expect subjects pve1 is down | home is up again | home requires action',
    ),
  );
});
