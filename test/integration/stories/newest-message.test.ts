/** While a guest is down, the newest message names it in its title, and has its step (invariant 18). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { story } from '../../compare/directed.ts';
import { faultsOf, noiseOf } from '../../compare/noise.ts';
import { Player } from '../../compare/play.ts';
import { URGENT } from '../../compare/steps.ts';
import { storyOf } from '../../compare/story.ts';
import { House } from '../../faults/random/boots/house.ts';

const newest = ({ stage }: House) => stage.ntfy.received.at(-1) ?? assert.fail('no message');

function assertAsksForFailover(house: House, node: string, title: RegExp): void {
  const { message, ...rest } = newest(house);
  assert.match(rest.title, title);
  assert.match(message, new RegExp(`^→ .*If it has failed, .*run \`proxwarden failover --node ${node}\``));
  assert.match(message, /A failover loses/);
  assert.match(JSON.stringify(rest), /Review failover/);
}

test('the step of a failed node is repeated once after a passing loss of quorum', () =>
  House.play('QDevice', {}, async (house) => {
    await house.step('kill pve1', 3);
    await house.slowly('qdevice gone', 4);
    assert.match(newest(house).title, /no quorum/);
    const before = house.home.inbox.length;
    await house.slowly('qdevice back', 15);
    assertAsksForFailover(house, 'pve1', /^pve1 is down, with its guests dns and web/);
    assert.equal(house.home.inbox.length, before + 1);
  }));

test('the all-clear of another guest repeats the step, but not the alarm', () =>
  House.play('QDevice', {}, async (house) => {
    await house.step('kill pve1', 3);
    await house.slowly('break db', 8);
    assert.equal(newest(house).priority, URGENT);
    assert.match(newest(house).title, /^db, dns, web and node pve1 are down/);
    await house.slowly('fix db', 10);
    assertAsksForFailover(house, 'pve1', /^pve1 is down, with its guests dns and web \(\+1\)/);
    assert.match(newest(house).message, /Also: .* Resolved: db is up/);
    assert.notEqual(newest(house).priority, URGENT);
  }));

test('the all-clear of the last guest repeats nothing', () =>
  House.play('QDevice', {}, async (house) => {
    await house.slowly('kill pve1', 5, 'revive pve1', 10);
    assert.match(newest(house).message, /^Nothing to do/);
  }));

test('a node without quorum names a further guest in its title', () =>
  House.play('two', {}, async (house) => {
    await house.step('kill pve1', 3);
    await house.slowly('break db', 5);
    assertAsksForFailover(house, 'pve1', /^db, dns, web and node pve1 are down/);
  }));

test('a guest that fails long after the quorum is named in a title', () =>
  House.play('QDevice', {}, async (house) => {
    await house.slowly('qdevice gone', 'link of pve1 cut', 8);
    assert.doesNotMatch(newest(house).title, /db/);
    await house.slowly('break db', 5);
    assert.match(newest(house).title, /^db may be down/);
  }));

for (const [setup, isPromised] of [
  ['cron', false],
  ['plugs', true],
] as const)
  story(
    `after a power cut, a failover is ${isPromised ? '' : 'not '}promised (${setup})`,
    { setup, nodes: 3 },
    async (play) => {
      play.edit(['defaults', 'failover', 'proof'], 'fenced');
      await play.home.step('kill pve1', 'kill pve2', 'kill pve3');
      await play.minutes(10);
      const received = play.listen();
      await play.home.step('revive pve2', 'revive pve3');
      await play.minutes(10);
      const { text, commands } = received().at(-1) ?? assert.fail('no message');
      assert.equal(text.startsWith('Nothing to do'), isPromised, text);
      assert.equal(commands.includes('proxwarden failover --node pve1'), !isPromised);
    },
  );

test('the alarm of a blocked guest has its step, while the other guests of its node are moved', async () => {
  const player = new Player(storyOf(2109));
  await player.play();
  assert.deepEqual(player.faults, []);
});

test('the alert about a cluster that is out of sight names the guest whose failover waits for it', async () => {
  const player = new Player(storyOf(109));
  await player.play();
  assert.ok(player.recorder.transcript.messages.some(({ title }) => title === 'web is still down'));
  assert.deepEqual(player.faults, []);
  assert.ok(
    player.recorder.transcript.messages.every(
      ({ sent }) => !sent.includes('`proxwarden check-and-failover`'),
    ),
  );
});

test('a guest that starts again on its returned node has one all-clear, with the return', async () => {
  const player = new Player(storyOf(2107));
  await player.play();
  const { transcript } = player.recorder;
  const allClears = transcript.messages.filter(({ title, sent }) =>
    /\bweb is up\b/.test(`${title}\n${sent}`),
  );
  assert.equal(allClears.length, 1);
  assert.match(allClears[0]?.title ?? '', /pve1 is back online/);
  assert.deepEqual([...player.faults, ...faultsOf(noiseOf(transcript))], []);
});
