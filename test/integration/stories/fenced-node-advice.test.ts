/** The messages about a fenced node are safe to obey when they arrive. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadScenario } from '../../support/harness/scenario.ts';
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

test('a VM that has recovered on its second target is not called down again', () =>
  play('vm-node-dies', [
    (stage) => stage.inventory(`${loadScenario('vm-node-dies').inventory}${MAIL}`),
    'cron',
    'kill pve1',
    'after /POST .nodes.pve2.qemu /: in 1s: kill the qmrestore of 1000201',
    'cron 4',
    'expect running home on pve3',
    ({ mails }) => {
      const first = mails.findIndex(({ subject, text }) => /home is up again/.test(subject + text));
      const later = mails
        .slice(first)
        .map(({ subject }) => subject)
        .join();
      assert.match(later, /home requires action/);
      assert.doesNotMatch(later, /home is down/);
    },
  ]));
