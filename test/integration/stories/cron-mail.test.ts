/** Cron mails whatever a command prints. The manual's crontab line prints each change, but no outage every minute. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withBlocks } from '../../support/harness/inventory.ts';
import { playSteps, type StoryStep } from '../../support/harness/one-guest.ts';
import { Stage } from '../../support/harness/stage.ts';
import { WorldFile } from '../../support/harness/world.ts';

interface Outage {
  readonly auto?: true;
  readonly begins: string;
  readonly first: RegExp;
  readonly ends: string;
  readonly last: RegExp;
}

const HEALTHY = /web: .*healthy/;
const OUTAGES: Readonly<Record<string, Outage>> = {
  'a failed node that awaits a confirmation': {
    begins: 'kill pve1',
    first: /failover --node pve1/,
    ends: 'revive pve1',
    last: HEALTHY,
  },
  'a failed node whose guest was recovered': {
    auto: true,
    begins: 'kill pve1',
    first: /web is running on pve2/,
    ends: 'revive pve1',
    last: /pve1/,
  },
  'a failed service': { begins: 'break web', first: /web: unhealthy/, ends: 'fix web', last: HEALTHY },
  'a stopped guest': {
    begins: 'stop 101 by hand',
    first: /web: .*stopped/,
    ends: 'start 101 by hand',
    last: HEALTHY,
  },
  'a lost network': { begins: 'runner cut', first: /inconclusive/, ends: 'runner mended', last: HEALTHY },
  'a failing API': {
    begins: 'always /GET/ answers 500 broken',
    first: /broken/,
    ends: 'no faults',
    last: /1 of 1 guests healthy/,
  },
};

function openHome(auto: boolean): Stage {
  const world = WorldFile.parse({
    containers: [{ vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'] }],
    backups: [{ vmid: 101, age: '1h' }],
    jobs: [{ id: 'nightly', storage: 'nas' }],
  });
  const inventory = withBlocks(`cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: ${auto}, restoreStorage: local }
guests:
  web: $web
`);
  return new Stage(world, { inventory });
}

/** Runs the line for some minutes, and passes on what each of them has printed. */
function minutes(count: number, check: (mails: string[]) => void = () => undefined): StoryStep {
  return async (stage) => {
    const mails: string[] = [];
    for (let minute = 0; minute < count; minute += 1) {
      await stage.cron(['--for', '55s', '--quiet']);
      mails.push((stage.log.recent().match(/(?<=^\S+ +(?:out|err) +)\S.*/gm) ?? []).join('\n'));
    }
    check(mails.filter((mail) => mail !== ''));
  };
}

const noMail = (mails: string[]): void => assert.deepEqual(mails, []);

for (const [name, { auto = false, begins, first, ends, last }] of Object.entries(OUTAGES))
  test(`cron mails the start and the end of ${name}`, () =>
    playSteps(openHome(auto), [
      'default output',
      minutes(1),
      minutes(2, noMail),
      begins,
      minutes(5, (mails) => assert.match(mails.join('\n'), first)),
      minutes(3, noMail),
      ends,
      minutes(4, (mails) => assert.match(mails.join('\n'), last)),
      minutes(2, noMail),
    ]));

for (const [subject, begins, ends] of [
  ['--node pve1', 'shutdown pve1', 'revive pve1'],
  ['web', 'break web', 'fix web'],
] as const)
  test(`cron mails nothing for the maintenance of ${subject}`, () =>
    playSteps(openHome(true), [
      'default output',
      minutes(1),
      `run maintenance ${subject} --for 1h`,
      begins,
      minutes(3, noMail),
      ends,
      minutes(3, noMail),
    ]));

test('cron mails a lasting outage again after an hour', () =>
  playSteps(openHome(false), [
    'default output',
    minutes(1),
    'kill pve1',
    minutes(5),
    'wait 54m',
    minutes(1, (mails) => assert.match(mails.join('\n'), /0 of 1 guests healthy/)),
  ]));

test('cron mails an invalid inventory every minute', () =>
  playSteps(openHome(false), [
    minutes(1),
    (stage) => stage.inventory('guests: ['),
    minutes(3, (mails) => assert.equal(mails.filter((mail) => mail.includes('home.yaml')).length, 3)),
  ]));

test('cron mails no failure during a planned move, but one after it', () =>
  playSteps(openHome(true), [
    'default output',
    minutes(1),
    '1 times /POST .nodes.pve1.vzdump/ waits 20s',
    'run failover web --planned --yes &',
    async (stage) => {
      await stage.clock.advance(10_000);
      await stage.command(['check-and-failover', '--quiet']);
      assert.doesNotMatch(stage.log.recent(), /unhealthy/);
    },
    'expect failures web 1',
    'join',
    'expect running web on pve2',
    minutes(1),
    'break web',
    minutes(2, (mails) => assert.match(mails.join('\n'), /web: unhealthy \(1 of 3/)),
  ]));
