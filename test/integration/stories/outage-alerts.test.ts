/** Invariants 17 and 18: no outage is silent, and what a notification says is true. */

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { story, type Notified, type Play } from '../../compare/directed.ts';

const advising = (all: readonly Notified[], command: RegExp): Notified[] =>
  all.filter(({ commands }) => commands.some((line) => command.test(line)));

for (const [room, command] of [
  [10, 'proxwarden failover web --to pve1'],
  [1, 'proxwarden failback web --original-vmid'],
] as const)
  story(
    `an alert about a leftover hides no later outage (${command})`,
    { room, gigabytes: 10 },
    async (play) => {
      await play.home.step('after /POST .nodes.pve2.lxc vmid=1000101/: in 2s: kill pve2');
      play.later(12, 'revive pve2');
      await play.firstMove();
      await play.minutes(70);
      assert.ok(play.stage.state().needs['container web']?.toldAt != null);
      const received = play.listen();
      play.breakService('pve2');
      await play.minutes(14);
      assert.deepEqual(
        received().flatMap(({ isUrgent, commands }) => (isUrgent ? commands : [])),
        [command],
      );
    },
  );

story('an obstacle whose step stays the same is sent once', { room: 0.3, gigabytes: 20 }, async (play) => {
  const received = play.listen();
  play.breakService('pve1');
  await play.minutes(100);
  assert.deepEqual(
    received().flatMap(({ isUrgent, text }) => (isUrgent ? text.startsWith('→') : [])),
    [false, true],
  );
});

for (const setup of ['cron', 'init'] as const)
  story(`a wait that outlasts "Nothing to do" is reported (${setup})`, { setup, nodes: 3 }, async (play) => {
    play.edit(['defaults', 'rebootGrace'], '50m');
    await play.minutes(60);
    const received = play.listen();
    await play.home.step('kill pve1');
    play.later(3, 'revive pve1');
    play.breakService('pve1');
    await play.minutes(19);
    const early = received().length;
    await play.minutes(20);
    assert.deepEqual([...play.reader.faults], []);
    assert.deepEqual(
      received()
        .slice(early)
        .map(({ title, commands }) => [title, commands]),
      [['web is still down', ['proxwarden failover web']]],
    );
    await play.owner.followAlert(1);
    assert.ok(play.isUp);
  });

story('a node that returns after a long outage gets time for its guest', { nodes: 3 }, async (play) => {
  const received = play.listen();
  await play.home.step('kill pve1');
  play.later(45, 'revive pve1');
  play.breakService('pve1');
  await play.minutes(57);
  assert.deepEqual(
    received().flatMap(({ isUrgent, commands }) => (isUrgent ? [commands] : [])),
    [['proxwarden failover --node pve1']],
  );
});

story('an API that hangs after the confirmation is news', { setup: 'init', gigabytes: 60 }, async (play) => {
  await play.home.step('kill pve1');
  await play.minutes(4);
  const received = play.listen();
  await play.home.step('after /POST .nodes.pve2.lxc vmid=1000101/: in 5s: hang pve2');
  await play.owner.followAlert(1);
  await play.minutes(16);
  assert.ok(received().some(({ text }) => /^→.*`systemctl restart pveproxy pvedaemon` on pve2/.test(text)));
});

story('a move that makes progress for an hour needs no further alert', { gigabytes: 100 }, async (play) => {
  const received = play.listen();
  await play.firstMove();
  assert.equal(received().filter(({ isUrgent }) => isUrgent).length, 1);
});

function addHook(play: Play): void {
  const dir = join(play.stage.folder, 'inventory', 'hooks');
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'before.sh'), '#!/bin/sh\n', { mode: 0o755 });
  play.edit(['hooks'], { before: ['hooks/before.sh'] });
}

const FAILING: Record<string, (play: Play, minutes: number) => Promise<void>> = {
  async 'before hook'(play, minutes) {
    addHook(play);
    await play.home.step('hook before.sh exits 255');
    play.later(minutes, 'hook before.sh exits 0');
  },
  restore: async (play, minutes) => play.trouble('restore', minutes),
};

for (const [what, fail] of Object.entries(FAILING)) {
  story(
    `a ${what} that keeps failing for a dead node is reported`,
    { setup: 'plugs', nodes: 3 },
    async (play) => {
      await fail(play, 60);
      const received = play.listen();
      await play.home.step('kill pve1');
      await play.minutes(19, () =>
        received().some(({ text }) => /^→.*proxwarden (history|maintenance) web/.test(text)),
      );
      assert.ok(play.stage.state().needs['container web']?.toldAt != null);
      assert.equal(play.record?.undone?.times, 2);
    },
  );

  story(
    `a ${what} that fails once for a dead node needs no owner`,
    { setup: 'plugs', nodes: 3 },
    async (play) => {
      await fail(play, 3.5);
      await play.home.step('kill pve1');
      await play.minutes(15, () => play.isUp || play.stage.state().needs['container web']?.toldAt != null);
      assert.ok(play.isUp);
    },
  );
}

for (const setup of ['cron', 'plugs'] as const)
  story(
    `a dead node's guest at maxPerDay gets that node's command (${setup})`,
    { setup, nodes: 3 },
    async (play) => {
      play.edit(['defaults', 'failover', 'maxPerDay'], 1);
      await play.firstMove();
      const received = play.listen();
      await play.home.step('kill pve2');
      await play.minutes(6);
      assert.deepEqual(
        received().flatMap(({ commands }) => commands),
        ['proxwarden failover --node pve2'],
      );
      assert.deepEqual(
        [...new Set((await play.run('status web')).commands)],
        ['proxwarden failover --node pve2'],
      );
      await play.owner.followAlert(1);
      assert.ok(play.isUp);
    },
  );

story('at maxPerDay, a guest on an online node still needs `ack`', { nodes: 3 }, async (play) => {
  play.edit(['defaults', 'failover', 'maxPerDay'], 1);
  await play.firstMove();
  await play.minutes(60);
  const received = play.listen();
  play.breakService('pve2');
  await play.minutes(12);
  assert.equal(advising(received(), /^proxwarden ack web$/).length, 1);
});

story('in the error state, a single failed check is no news', { nodes: 3 }, async (play) => {
  play.edit(['defaults', 'failover', 'maxPerDay'], 1);
  await play.firstMove();
  await play.minutes(60);
  await play.passingOutage(12);
  assert.ok(play.record?.error != null);
  const received = play.listen();
  for (const step of ['break web', 'cron', 'fix web', 'cron 3', 'break web', 'cron', 'fix web', 'cron 3'])
    await play.home.step(step);
  assert.deepEqual(received(), []);
});

story('no notification is about a copy that never ran', { gigabytes: 20 }, async (play) => {
  const received = play.listen();
  play.trouble('start', 13);
  play.breakService('pve1');
  await play.minutes(45, () => play.isUp);
  assert.ok(play.isUp);
  assert.deepEqual(
    received().filter(({ text, title }) => /stays? stopped|keep CT/.test(`${title} ${text}`)),
    [],
  );
});

story('a move that has failed is not called cancelled, apart from its JSON status', {}, async (play) => {
  play.edit(['notify', 'to', 0, 'when'], ['failover']);
  const received = play.listen();
  play.trouble('restore', 12);
  play.breakService('pve1');
  await play.minutes(30, () => play.isUp);
  assert.ok(
    received().some(({ title, text }) => `${title} ${text}`.includes('the failover of web did not succeed')),
  );
  assert.match((await play.run('history web --json')).output, /"status": "cancelled"/);
  assert.doesNotMatch((await play.run('history web')).output, /cancelled/);
});

/** The reader of the comparison finds the false message of each. */
const TROUBLES: Record<string, [Parameters<typeof story>[1], (play: Play) => Promise<void>]> = {
  'a failed start': [
    { setup: 'plugs', nodes: 3 },
    async (play) => {
      await play.home.step('each start of 101 on pve1 fails with no space left');
      play.meter.crash();
    },
  ],
  'a node that fails during the backup': [
    { nodes: 3, gigabytes: 20 },
    async (play) => {
      await play.home.step('after /POST .nodes.pve1.vzdump/: in 60s: kill pve1');
      play.later(15, 'revive pve1');
      play.breakService('pve1');
    },
  ],
  'a target that fails during the restore': [
    { gigabytes: 20 },
    async (play) => {
      await play.home.step('after /POST .nodes.pve2.lxc vmid=1000101/: in 60s: kill pve2');
      play.later(33.8, 'revive pve2');
      play.breakService('pve1');
    },
  ],
};

for (const [what, [layout, cause]] of Object.entries(TROUBLES))
  story(`the notifications about ${what} are true`, layout, async (play) => {
    const received = play.listen();
    await cause(play);
    await play.minutes(40);
    assert.deepEqual([...play.reader.faults], []);
    assert.ok(!received().some(({ text }) => text.includes('network of the ProxWarden host')));
  });

const LOSSES: Record<string, [failingMinutes: number, end: string, command: string]> = {
  'its node fails with it': [0, 'kill pve1', 'failover --node pve1'],
  'its node fails five hours after its service': [300, 'kill pve1', 'failover --node pve1'],
  'it crashes five hours after its service': [
    300,
    'crash 101',
    'failover web --backup latest --accept-data-loss 26h',
  ],
  'it is stopped for an older backup': [
    300,
    'wait 1s',
    'failover web --backup latest --accept-data-loss 26h',
  ],
};

for (const [what, [minutes, end, command]] of Object.entries(LOSSES))
  story(`the stated loss lasts until the guest stops: ${what}`, { nodes: 3 }, async (play) => {
    play.edit(['defaults', 'failover', 'auto'], false);
    const backupAt = play.stage.lab.storages.archives[0]?.at ?? assert.fail();
    if (minutes > 0) play.breakService('pve1');
    await play.minutes(minutes);
    await play.home.step(end);
    await play.minutes(30);
    await play.run(command);
    assert.ok(play.isUp);
    const realMs = (play.meter.ranUntil.get('pve1/101') ?? 0) - backupAt;
    const stated = [...(await play.run('history web --json')).output.matchAll(/"lostMs": (\d+)/g)];
    const excess = stated.map(([, ms]) => (Number(ms) - realMs) / MINUTE_MS);
    assert.ok(
      excess.length === 1 && excess.every((each) => each > -0.1 && each < 3.5),
      `${excess.join()} min too much`,
    );
  });

for (const isUp of [true, false])
  story(
    `a node's return advises a failback only if its guest is up (${isUp})`,
    { nodes: 3 },
    async (play) => {
      await play.home.step('kill pve1');
      await play.minutes(6);
      await play.owner.followAlert(1);
      await play.minutes(15);
      assert.ok(play.isUp);
      const received = play.listen();
      if (!isUp) await play.home.step('break web');
      await play.home.step('revive pve1');
      await play.minutes(4);
      assert.ok(received().some(({ text }) => text.includes('Do not start the old CT 101')));
      assert.equal(advising(received(), /failback/).length, isUp ? 1 : 0);
    },
  );

for (const starter of ['poll', 'owner'])
  story(`a later outage repeats no data loss of a late start (${starter})`, { nodes: 3 }, async (play) => {
    play.edit(['guests', 'web', 'nodes'], ['pve2']);
    await play.home.step('each start of 101 fails with masked', 'kill pve1');
    await play.minutes(6);
    await play.owner.followAlert(1);
    await play.home.step('tasks well');
    if (starter === 'owner') await play.home.step('start 1000101 by hand');
    await play.minutes(15, () => play.isUp);
    await play.home.step('wait 30s');
    await play.run('check-and-failover');
    assert.ok(play.isUp);
    await play.home.step('each start of 101 fails with masked', `crash ${play.running?.vmid}`);
    await play.minutes(6);
    const received = play.listen();
    await play.home.step('tasks well');
    await play.minutes(15, () => play.isUp);
    await play.minutes(8);
    assert.ok(play.isUp);
    assert.deepEqual(
      received().filter(({ text }) => text.includes('missing')),
      [],
    );
  });

for (const setup of ['mutual', 'cron'] as const)
  story(
    `a restore that is stopped for space reports that cause (${setup})`,
    { setup, nodes: setup === 'mutual' ? 2 : 3, isVm: true, gigabytes: 20, room: 2 },
    async (play) => {
      if (setup === 'cron') play.edit(['guests', 'web', 'nodes'], ['pve2']);
      await play.home.step('kill pve1');
      await play.minutes(6);
      await play.home.step('after /POST .nodes.pve2.qemu /: in 30s: fill local-lvm on pve2');
      const { output } = await play.run('failover --node pve1');
      assert.match(output, /was not moved: .*was stopped because local-lvm had only/);
      assert.doesNotMatch(output, /responds slowly|stopped manually/);
    },
  );

story(
  'a pair without a canary is told how to recover a failed node',
  { setup: 'mutual', isVm: true },
  async (play) => {
    const received = play.listen();
    await play.home.step('kill pve1');
    await play.minutes(8);
    assert.deepEqual(
      received().map(({ title, commands }) => [title, commands]),
      [['pve1 is unreachable', ['proxwarden failover --node pve1']]],
    );
    await play.owner.followAlert(1);
    await play.minutes(5, () => play.isUp);
    assert.ok(play.isUp);
  },
);
