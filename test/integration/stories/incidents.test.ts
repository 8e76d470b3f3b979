/** One outage is one incident, and the newest message is the one to obey (invariant 18). */

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { Claim } from '../../../lib/model/items.ts';
import { outgoingMessages } from '../../../lib/tell/notify/channels/deliver.ts';
import { story, type Notified, type Play } from '../../compare/directed.ts';
import { stepsOf } from '../../compare/steps.ts';

const stepOf = ({ text }: Notified): string => stepsOf(text, 'alert').join(' ');
const titlesOf = (all: readonly Notified[]): string[] => all.map(({ title }) => title);
const WithItems = z.object({ items: z.array(Claim) });
const FAIL_OVER = 'proxwarden failover --node pve1';

story('the step of a failed node returns once its obstacle is gone', { nodes: 3 }, async (play) => {
  const received = play.listen();
  for (const step of ['kill pve1', 'unmount nas', 'mount nas']) {
    await play.home.step(step);
    await play.minutes(10);
  }
  assert.deepEqual(
    received().map(({ commands }) => commands.includes(FAIL_OVER)),
    [true, false, true],
  );
});

story('an obstacle that comes and goes stops causing messages', { nodes: 3 }, async (play) => {
  const received = play.listen();
  await play.home.step('kill pve1');
  await play.minutes(10);
  for (let change = 0; change < 10; change += 1) {
    await play.home.step(change % 2 === 0 ? 'unmount nas' : 'mount nas');
    await play.minutes(6);
  }
  assert.ok(received().length <= 4, titlesOf(received()).join('\n'));
  await play.minutes(30);
  assert.ok(received().at(-1)?.commands.includes(FAIL_OVER), 'a step that lasts is sent in the end');
});

story('beside a failed node, one failed check is no news, but a lasting failure is', {}, async (play) => {
  await play.home.step('kill pve2');
  await play.minutes(30);
  const received = play.listen();
  await play.home.step('break web', 'cron', 'fix web', 'cron 3');
  await play.minutes(10);
  assert.deepEqual(received(), []);
  await play.home.step('break web');
  await play.minutes(15);
  assert.equal(received().filter(({ title, text }) => /\bweb\b/.test(title + text)).length, 1);
});

story('the end of a pause does not advise ending it', { nodes: 3 }, async (play) => {
  await play.run('pause --for 3h');
  const paused = play.listen();
  await play.home.step('break web on pve1');
  await play.minutes(15);
  assert.deepEqual(paused().at(-1)?.commands, ['proxwarden unpause']);
  const received = play.listen();
  await play.run('unpause');
  await play.minutes(2);
  assert.notDeepEqual(received(), []);
  assert.deepEqual(received().flatMap(stepOf).filter(Boolean), []);
});

story(
  'the end of a maintenance brings back the step of a guest that is still down',
  { room: 0.3, gigabytes: 20 },
  async (play) => {
    await play.minutes(20);
    await play.home.step('break web');
    const before = play.listen();
    await play.minutes(12);
    const step = stepOf(before().findLast(({ isUrgent }) => isUrgent) ?? assert.fail('no alert'));
    assert.match(step, /^Free /);
    await play.run('maintenance web --for 15m');
    await play.minutes(5);
    const received = play.listen();
    await play.minutes(25);
    assert.match(received()[0]?.text ?? '', /web is still down|^→ Free /);
    assert.equal(stepOf(received().at(-1) ?? assert.fail('no alert')), step);
  },
);

story('a forgotten maintenance of a guest that is down is reported', {}, async (play) => {
  play.edit(['defaults', 'failover', 'auto'], false);
  await play.home.step('break web');
  await play.minutes(8);
  await play.run('maintenance web --for 2d');
  await play.minutes(2);
  const received = play.listen();
  await play.home.step('wait 24h', 'cron 3');
  assert.deepEqual(received().at(-1)?.commands, ['proxwarden maintenance end web']);
});

story('a guest that is renamed while it is down gets its step again', { nodes: 3 }, async (play) => {
  play.edit(['defaults', 'failover', 'auto'], false);
  const received = play.listen();
  await play.home.step('break web');
  await play.minutes(8);
  const file = join(play.stage.folder, 'inventory', 'home.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace('  web:', '  shop:'));
  await play.home.step('cron 3');
  assert.deepEqual(
    received().flatMap(({ commands }) => commands.filter((line) => line.startsWith('proxwarden'))),
    ['proxwarden failover web', 'proxwarden failover shop'],
  );
});

story('a refused recipient does not keep the next step from the others', { nodes: 3 }, async (play) => {
  const to = ['anna@example.org', 'unknown@example.org'];
  const email = { server: 'smtp://10.0.0.25:25', plaintext: true, from: 'proxwarden@example.org', to };
  play.edit(['notify', 'to'], [{ email }]);
  play.edit(['defaults', 'failover', 'auto'], false);
  for (const step of ['break web', 'kill pve1']) {
    await play.home.step(step);
    await play.minutes(10);
  }
  const { mails } = play.stage;
  assert.match(mails.at(-1)?.subject ?? '', /pve1 is down/);
  assert.equal(
    new Set(mails.map(({ text }) => text.split('\n')[0])).size,
    mails.length,
    'a step is repeated',
  );
});

story(
  'a maintenance does not withdraw the step of an operation that is stuck',
  { setup: 'plugs', nodes: 3, gigabytes: 20 },
  async (play) => {
    await play.home.step('after /POST .nodes.pve2.lxc /: in 5s: hang pve2', 'kill pve1');
    await play.minutes(16);
    const received = play.listen();
    await play.run('maintenance web --for 15m');
    await play.minutes(25);
    assert.deepEqual(titlesOf(received()), ['web is in maintenance (+1)', 'web is out of maintenance (+1)']);
    for (const each of received()) assert.match(stepOf(each), /systemctl status pveproxy/);
  },
);

story(
  'a failed node of a pair is not reported again during its failover',
  { setup: 'mutual', gigabytes: 50 },
  async (play) => {
    await play.home.step('kill pve1');
    await play.minutes(10);
    const received = play.listen();
    await play.run('failover --node pve1');
    await play.minutes(5);
    assert.ok(play.isUp);
    assert.deepEqual(received().flatMap(stepOf).filter(Boolean), []);
  },
);

story(
  'the copy of a failed move takes the space, but not the step of its error',
  { gigabytes: 10, room: 1 },
  async (play) => {
    const received = play.listen();
    await play.home.step('break web');
    await play.minutes(30);
    assert.equal(play.copies.length, 1);
    assert.match((await play.run('failover web --dry-run')).output, /GiB free, but/);
    assert.match(stepOf(received().at(-1) ?? assert.fail()), /`proxwarden check web`.*`proxwarden ack web`/);
  },
);

story('a restart that does not help has one message, with the step', {}, async (play) => {
  play.edit(['defaults', 'failover'], { autoRestart: true, restoreStorage: 'local-lvm' });
  const received = play.listen();
  await play.home.step('break web');
  await play.minutes(8);
  assert.deepEqual(
    received().map(({ commands }) => commands),
    [['proxwarden failover web']],
  );
});

story('starts that keep failing withdraw no step', {}, async (play) => {
  play.edit(['defaults', 'failover'], { autoRestart: true, verify: '5m', restoreStorage: 'local-lvm' });
  const received = play.listen();
  await play.home.step('break web');
  for (let crash = 0; crash < 3; crash += 1) {
    await play.home.step('crash 101');
    await play.minutes(25);
  }
  const steps = received().map(stepOf);
  assert.ok(steps.some(Boolean));
  assert.ok(steps.slice(steps.findIndex(Boolean)).every(Boolean), titlesOf(received()).join('\n'));
});

story('attempts that keep failing with the same step send nothing', { gigabytes: 20 }, async (play) => {
  const received = play.listen();
  await play.home.step('break web');
  await play.minutes(4);
  play.trouble('stop', 60, { where: 'all' });
  await play.minutes(45);
  assert.ok((play.record?.undone?.times ?? 0) >= 4);
  assert.deepEqual(titlesOf(received()), ['web is down', 'the failover of web has FAILED']);
  assert.match(stepOf(received()[1] ?? assert.fail()), /^Fix the cause/);
});

story(
  'a move that is rolled back gets one message, with one step',
  { setup: 'init', gigabytes: 20 },
  async (play) => {
    const received = play.listen();
    await play.home.step('break web');
    await play.minutes(30);
    assert.deepEqual(titlesOf(received()), ['web is down', 'the failover of web has FAILED']);
    assert.match(stepOf(received()[1] ?? assert.fail()), /`proxwarden check web`.*`proxwarden ack web`/);
  },
);

story('the reminder of an error state does not hide a failed node', { gigabytes: 5 }, async (play) => {
  play.edit(['notify', 'repeat'], '20m');
  play.edit(['defaults', 'failover', 'maxPerDay'], 1);
  await play.firstMove();
  await play.passingOutage(15);
  const reminders = play.listen();
  await play.home.step('cron 25');
  assert.deepEqual(reminders().at(-1)?.commands, ['proxwarden ack web']);
  await play.home.step('kill pve2');
  await play.minutes(4);
  const received = play.listen();
  await play.minutes(45);
  assert.ok(received().length >= 2);
  for (const { commands } of received()) assert.ok(commands.includes('proxwarden failover --node pve2'));
});

story(
  'after a step, no routine change says that there is nothing to do',
  { setup: 'plugs', nodes: 3, isVm: true, gigabytes: 5 },
  async (play) => {
    const received = play.listen();
    play.trouble('start', 60, { where: 'all' });
    play.meter.crash();
    await play.minutes(14);
    await play.run('failover web');
    await play.minutes(30);
    const steps = received().map(stepOf);
    assert.deepEqual(steps.map(Boolean).slice(0, 2), [false, true]);
    assert.ok(steps.slice(1).every(Boolean), titlesOf(received()).join('\n'));
  },
);

story(
  'a restore by the other instance of a pair is no fault',
  { setup: 'mutual', gigabytes: 100, room: 2 },
  async (play) => {
    const received = play.listen();
    await play.home.step('break web');
    await play.minutes(11);
    await play.home.step('kill pve1');
    await play.minutes(5);
    play.later(7, 'revive pve1');
    await play.run('failover web');
    await play.minutes(10);
    assert.match(play.stage.finish(), /ProxWarden on pve2 seems to be restoring web/);
    assert.deepEqual(
      received().filter(({ text }) => /Correct the inventory|is being created on/.test(text)),
      [],
    );
  },
);

story(
  'a promise that passes during an operation is followed up',
  { gigabytes: 20, mibPerSecond: 10 },
  async (play) => {
    const received = play.listen();
    play.breakService('pve1');
    await play.minutes(150, () => play.isUp);
    await play.minutes(5);
    const followUps = received().filter(({ title }) => title === 'web is still down');
    assert.ok(followUps.length >= 1 && followUps.length <= 3, titlesOf(received()).join('\n'));
    assert.ok(followUps.every(({ isUrgent, text }) => !isUrgent && text.includes('is failing it over now')));
  },
);

story('a leftover follows after the all-clear', { gigabytes: 10, room: 3 }, async (play) => {
  const received = play.listen();
  await play.home.step('after /POST .nodes.pve2.lxc /: in 20s: kill pve2');
  play.breakService('pve1');
  await play.minutes(20, () => !play.home.isOn('pve2'));
  await play.minutes(3);
  await play.home.step('revive pve2');
  await play.minutes(40, () => play.isUp);
  await play.minutes(8);
  const end = received().findIndex(({ title }) => /is up/.test(title));
  const leftovers = received().flatMap(({ title, commands }, n) =>
    title.startsWith('web requires action') && commands.some((line) => line.includes('pct destroy')) ? n : [],
  );
  assert.deepEqual(leftovers, [end + 1], titlesOf(received()).join('\n'));
});

/** The service fails on pve1, a restart does not help, and the first move is rolled back. */
async function eventfulOutage(play: Play): Promise<void> {
  play.trouble('restore', 7);
  await play.firstMove();
}

story('a person gets only the alarm and the all-clear of an outage that needs no step', {}, async (play) => {
  const received = play.listen();
  await eventfulOutage(play);
  assert.deepEqual(titlesOf(received()), ['web is down', 'web is up again, on pve2']);
});

story('a target with only some topics gets each of their events', {}, async (play) => {
  play.edit(['notify', 'to', 0, 'when'], ['restart', 'failover']);
  const received = play.listen();
  await eventfulOutage(play);
  assert.deepEqual(titlesOf(received()), [
    'web is still down after a restart',
    'web is being failed over',
    'web is up again, on pve2 (+1)',
  ]);
});

story('a program gets each event of an outage', {}, async (play) => {
  const hooks = join(play.stage.folder, 'inventory', 'hooks');
  mkdirSync(hooks);
  writeFileSync(join(hooks, 'notify.sh'), '#!/bin/sh\n', { mode: 0o755 });
  play.edit(['notify', 'to'], [{ exec: 'hooks/notify.sh' }]);
  const items = new Set<string>();
  const listen = (message: unknown): void => {
    for (const { condition, state } of WithItems.parse(message).items) items.add(`${condition} ${state}`);
  };
  outgoingMessages.subscribe(listen);
  await eventfulOutage(play).finally(() => outgoingMessages.unsubscribe(listen));
  assert.deepEqual(
    [...items],
    [
      'guest-down present',
      'restart-cancelled event',
      'failover-started event',
      'failover-cancelled event',
      'failover-done event',
    ],
  );
});

story(
  'a failover that is confirmed before any poll has seen the outage states its loss',
  { setup: 'init' },
  async (play) => {
    const received = play.listen();
    await play.home.step('kill pve1');
    await play.minutes(0.3);
    await play.run('failover --node pve1');
    await play.minutes(5);
    assert.deepEqual(titlesOf(received()), ['web is up again, on pve2']);
    assert.match(received()[0]?.text ?? '', /The changes since yesterday 21:00 \(15 h \d min\) are missing/);
  },
);

story(
  'the return of a pair’s node ends the warning about it',
  { setup: 'mutual', gigabytes: 50 },
  async (play) => {
    const received = play.listen();
    await play.home.step('kill pve1');
    await play.minutes(5);
    await play.run('failover --node pve1');
    await play.minutes(90);
    assert.match(stepOf(received().at(-1) ?? assert.fail()), /Bring pve1 back online/);
    const afterwards = play.listen();
    await play.home.step('revive pve1');
    await play.minutes(60);
    assert.deepEqual(titlesOf(afterwards()), ['pve1 is back online']);
  },
);

story(
  'a pair’s lack of space is not blamed on its confirmation',
  { setup: 'mutual', gigabytes: 40, room: 1 },
  async (play) => {
    const received = play.listen();
    await play.firstMove();
    await play.minutes(90);
    const { text } = received().at(-1) ?? assert.fail();
    assert.match(text, /^→ Free /);
    assert.doesNotMatch(text, /no proof/);
  },
);

story(
  'the all-clear of a copy that serves late ends its error state',
  { setup: 'init', nodes: 3 },
  async (play) => {
    await play.home.step('break web', 'kill pve1');
    await play.minutes(5);
    await play.run('failover --node pve1');
    await play.minutes(20);
    assert.ok(play.record?.error != null);
    const received = play.listen();
    await play.home.step('fix web');
    await play.minutes(10);
    assert.match(received()[0]?.title ?? '', /^web is up again, on pve3/);
    assert.deepEqual(received().flatMap(stepOf).filter(Boolean), []);
  },
);

story(
  'a move whose guest recovers during the shutdown asks for nothing',
  { setup: 'init', stopSeconds: 420 },
  async (play) => {
    await play.home.step('break web');
    await play.minutes(30, () => play.stage.finish().includes('failover started'));
    const received = play.listen();
    await play.home.step('fix web', 'cron 2');
    await play.minutes(5);
    assert.match((await play.run('history web')).output, /failover +cancelled/);
    assert.deepEqual(received().flatMap(stepOf).filter(Boolean), []);
  },
);
