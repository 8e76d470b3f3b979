/** What a failed read has left open is read again, and is never remembered as absent. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadScenario } from '../../support/harness/scenario.ts';
import { play } from '../../support/reads/play.ts';

for (const failure of ['500 read failed', '595 No route to host', 'nothing'])
  for (const read of ['cluster.backup', 'vzdump.defaults', 'pve2.version'])
    test(`excluded paths block a failover although ${read} first answered ${failure}`, () =>
      play('job-excludes-paths', [
        'api PUT /cluster/backup/nightly exclude-path=/var/lib/docker',
        `always /GET .*${read}/ answers ${failure}`,
        'cron',
        'no faults',
        'cron',
        `kill ${read === 'cluster.backup' ? 'pve1' : 'pve2'}`,
        'cron 4',
        `expect decision of ${read === 'cluster.backup' ? 'web' : 'db'} is blocked restore`,
      ]));

for (const read of ['cluster.backup', 'vzdump.defaults'])
  for (const failure of ['500 read failed', '403 Permission check failed']) {
    const fail = `always /GET .*${read}/ answers ${failure}`;
    const failOver = ['cron', 'kill pve1', 'wait 30s', 'run failover web', 'expect running web on pve2'];

    test(`a failover reports unverified exclusions if ${read} always answered ${failure}`, () =>
      play('node-dies', [fail, ...failOver, 'expect said /not verified whether its backup excludes/']));

    test(`known exclusions still apply when ${read} answers ${failure}`, () =>
      play('node-dies', ['cron', fail, 'wait 2h', ...failOver, 'expect not said /not verified/']));
  }

for (const content of ['', '{"version": 1, "con', '[]'])
  for (const command of ['status', 'report --offline'])
    test(`\`${command}\` shows the guests although drilled.json contains ${JSON.stringify(content)}`, () =>
      play('node-dies', [
        'cron',
        (stage) => writeFileSync(join(stage.stateOf(stage.who), 'drilled.json'), content),
        `run ${command}`,
        'expect said /web.*healthy|all 2 guests healthy/',
        'expect said /drilled.json/',
      ]));

for (const failure of ['500 read failed', '403 Permission check failed'])
  test(`a rehearsal does not take a guest for deleted whose status answers ${failure}`, () =>
    play('rehearse-three-nodes', [
      'api PUT /nodes/pve1/lxc/200/config onboot=0',
      'cron',
      'answer pve1',
      'run rehearse pve1 &',
      'cron 3',
      `always /GET .*lxc.200.status/ answers ${failure}`,
      'plug pve1 on',
      'cron 2',
      'no faults',
      'join',
      'cron 2',
      'expect running games on pve1',
    ]));

test('a later run starts the guest whose start a failed read has prevented after a rehearsal', () =>
  play('rehearse-three-nodes', [
    'api PUT /nodes/pve1/lxc/200/config onboot=0',
    'cron',
    'answer pve1',
    'run rehearse pve1 &',
    'cron 3',
    'always /GET .*tasks.vmid=200.*typefilter=vzstart/ answers 500 read failed',
    'plug pve1 on',
    'cron 2',
    'join',
    'no faults',
    'cron 2',
    'expect running games on pve1',
  ]));

const MAIL =
  "notify: { to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }] }";

for (const read of ['tasks.vmid=200.*typefilter=vzstart', 'lxc.200.status'])
  for (const failure of ['500 read failed', '595 No route to host'])
    test(`an alert names the guest of a rehearsal while ${read} keeps answering ${failure}`, () =>
      play('rehearse-three-nodes', [
        (stage) => stage.inventory(`${loadScenario('rehearse-three-nodes').inventory}\n${MAIL}`),
        'api PUT /nodes/pve1/lxc/200/config onboot=0',
        'cron',
        'answer pve1',
        'run rehearse pve1 &',
        'cron 3',
        `always /GET .*${read}/ answers ${failure}`,
        'plug pve1 on',
        'cron 2',
        'wait 30m',
        'join',
        'cron 3',
        'expect mail /pct start 200/',
        'no faults',
        'cron 2',
        'expect running games on pve1',
      ]));
