/** The two instances of a mutual pair tell one story of an outage, and neither leaves a guest down for the other. */

import assert from 'node:assert/strict';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { story, type Play } from '../../compare/directed.ts';
import { disturb } from '../../compare/troubles.ts';
import { arm } from '../../support/harness/armed.ts';

const PAIR = { setup: 'mutual' } as const;

function failStarts(play: Play, minutes: number): void {
  const trouble = {
    kind: 'start',
    from: 0,
    minutes,
    isLate: false,
    where: 'all',
    isInEachOutage: false,
  } as const;
  disturb(play, { trouble, source: 'pve1', gigabytes: 2, fire: arm('each start fails') });
}

story('the instance that hands back a copy that never ran sends nothing', PAIR, async (play) => {
  const received = play.listen();
  failStarts(play, 10);
  play.meter.crash();
  await play.minutes(90, () => play.isUp);
  await play.minutes(12);
  const said = received().map(({ title, text }) => `${title}\n${text}`);
  assert.deepEqual(
    said.filter((text) => /Run proxwarden on the host pve2|has not noticed|has made a change/.test(text)),
    [],
  );
  assert.equal(said.filter((text) => text.startsWith('Resolved: web')).length, 1);
});

story('a node that has just returned is not blamed for the outage before', PAIR, async (play) => {
  await play.home.step('kill pve1');
  await play.minutes(30);
  const received = play.listen();
  await play.home.step('revive pve1');
  play.breakService('pve1');
  await play.minutes(5);
  // For pve2, the outage has never ended. pve1 has started the guest, and reports that it fails.
  const since = play.stage.machines.state('pve2').containers['web']?.firstFailureAt ?? assert.fail();
  assert.ok(play.stage.clock.now() - since > 30 * MINUTE_MS);
  assert.deepEqual([play.isUp, play.running?.node], [false, 'pve1']);
  assert.ok(received().some(({ title }) => title === 'web is down'));
  assert.deepEqual(
    received().filter(({ text }) => text.includes('has not noticed')),
    [],
  );
});

story('the newest message still offers the choice between two copies', PAIR, async (play) => {
  await play.run('failover web --planned');
  await play.minutes(2);
  const received = play.listen();
  const goBack = ['crash 10000101', 'start 101 by hand', 'wait 2h', 'cron on pve1 pve2', 'join'];
  for (const step of [...goBack, 'crash 101']) await play.home.step(step);
  await play.minutes(25);
  assert.match(received().at(-1)?.text ?? '', /proxwarden adopt web 101/);
});

story(
  'the other instance states the cause if the notes of a guest must not be changed',
  PAIR,
  async (play) => {
    const received = play.listen();
    await play.home.step('the owner replaces the network card of copy 1 of web');
    play.breakService('pve1');
    await play.minutes(25);
    const texts = received()
      .map(({ text }) => text)
      .join('\n');
    assert.match(texts, /`proxwarden status web` on pve1/);
    assert.doesNotMatch(texts, /has not noticed/);
  },
);

story('an instance that stops while two versions exist is named', PAIR, async (play) => {
  await play.run('failover web --planned');
  await play.minutes(2);
  const goBack = ['crash 10000101', 'start 101 by hand', 'wait 2h', 'cron on pve1 pve2', 'join'];
  for (const step of [...goBack, 'crash 101']) await play.home.step(step);
  const received = play.listen();
  for (const step of ['cron on pve1, 20 times', 'join']) await play.home.step(step);
  assert.match(received().at(-1)?.text ?? '', /ProxWarden on pve2, .* has not noticed/);
});

story(
  'a copy that one instance has kept makes room for the move of the other',
  { ...PAIR, gigabytes: 20, room: 1 },
  async (play) => {
    play.breakService('pve1');
    await play.home.step('kill pve1');
    await play.minutes(5);
    play.later(2.5, 'revive pve1');
    await play.run('failover web');
    assert.deepEqual(play.copies, [10000101]);
    await play.minutes(45, () => play.isUp);
    assert.deepEqual([play.isUp, play.running?.node], [true, 'pve2']);
  },
);

story(
  'the step names the old copy that leaves no room for a VM from a backup server',
  { ...PAIR, isVm: true, gigabytes: 10, room: 1 },
  async (play) => {
    play.breakService();
    await play.minutes(60, () => play.copies.length > 0 && play.running?.vmid === 101 && !play.isBusy);
    assert.deepEqual(play.copies, [10000101]);
    play.fixService();
    await play.minutes(70);
    const received = play.listen();
    play.owner.forgetAlerts();
    await play.home.step('kill pve1');
    await play.minutes(7);
    await play.owner.recover();
    assert.deepEqual([play.isUp, play.running?.node], [true, 'pve2']);
    assert.deepEqual(
      received().filter(({ text }) => text.includes('was stopped because')),
      [],
    );
    assert.match(play.stage.log.text(), /pve2:# +qm destroy 10000101/);
  },
);

story(
  'a restore that does not fit is repeated only once',
  { ...PAIR, isVm: true, gigabytes: 40, room: 0.3 },
  async (play) => {
    const received = play.listen();
    play.breakService('pve1');
    await play.minutes(60);
    assert.equal(
      play.stage.labs.calls.filter((call) => /^POST \S*\/qemu vmid=10000101/.test(call)).length,
      2,
    );
    assert.ok(received().some(({ text }) => text.startsWith('→ Free space on local-lvm on pve2')));
  },
);

for (const [minutes, alarms] of [
  [1, 0],
  [9, 1],
] as const)
  story(
    `an outage that ends ${minutes} min after the node's return has one all-clear`,
    PAIR,
    async (play) => {
      await play.home.step('kill pve1');
      await play.minutes(8);
      const received = play.listen();
      await play.home.step('revive pve1');
      play.breakService('pve1');
      await play.minutes(minutes);
      play.fixService();
      await play.minutes(8);
      const count = (pattern: RegExp): number => received().filter(({ title }) => pattern.test(title)).length;
      assert.deepEqual([Math.min(count(/^web is down/), 1), count(/web is up/)], [alarms, 1]);
    },
  );
