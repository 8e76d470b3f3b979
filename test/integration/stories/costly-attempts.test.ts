/** Invariants 5 and 26 for guests of real size: what failed attempts and rolled-back moves cost, and what they leave. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { story, type Play } from '../../compare/directed.ts';

const Decided = z.object({ decisions: z.tuple([z.object({ why: z.string() })]) });

for (const hasAttempts of [false, true])
  story(
    `rolled-back moves count toward maxPerDay${hasAttempts ? ', also between failed attempts' : ''}`,
    { room: 3, nodes: 3 },
    async (play) => {
      const file = join(play.stage.folder, 'inventory', 'home.yaml');
      play.stage.inventory(readFileSync(file, 'utf8').replace('pve2, pve3, pve1', 'pve2, pve1'));
      for (let n = 0; n < 3; n += 1) {
        if (hasAttempts && n === 1) play.trouble('restore', 8);
        await play.passingOutage(25);
      }
      assert.deepEqual([play.copies.length, play.record?.autoFailovers.length], [2, 2]);
      await play.home.step('kill pve1');
      await play.minutes(4);
      await play.owner.type('proxwarden failover --node pve1');
      assert.ok(play.isUp);
    },
  );

story(
  'a move counts whose target fails after its copy has run',
  { nodes: 3, setup: 'plugs' },
  async (play) => {
    await play.home.step('break web', 'after /POST .nodes.pve2.lxc.\\d+.status.start/: in 20s: kill pve2');
    await play.minutes(
      25,
      () => play.record?.lastFailoverAt != null || play.record?.undone != null || play.record?.error != null,
    );
    assert.equal(play.record?.autoFailovers.length, 1);
  },
);

story('attempts whose restores fail leave the moves of the day', {}, async (play) => {
  for (let n = 0; n < 2; n += 1) {
    play.trouble('restore', 10);
    await play.passingOutage(9);
  }
  assert.deepEqual(play.record?.autoFailovers, []);
  await play.home.step('break web on pve1');
  await play.minutes(15, () => play.isUp);
  assert.ok(play.isUp);
});

for (const [kind, gigabytes] of [
  ['backup', 40],
  ['restore', 20],
] as const)
  story(`${gigabytes} GB recover after two ${kind}s that fail late`, { gigabytes }, async (play) => {
    play.trouble(kind, 22, { isLate: true });
    await play.home.step('break web on pve1');
    await play.minutes(50, () => play.isUp);
    assert.ok(play.isUp);
    assert.equal(play.stage.labs.calls.filter((call) => call.includes('/pve1/vzdump')).length, 3);
  });

story('a lasting trouble keeps 55 GB stopped for at most 30 min', { gigabytes: 55 }, async (play) => {
  play.trouble('restore', Infinity);
  await play.home.step('break web');
  await play.minutes(62);
  play.meter.read();
  assert.ok(play.meter.stoppedMinutes <= 30, `${play.meter.stoppedMinutes} min`);
  assert.notEqual(play.record?.error, null);
});

/** Every start on pve2 fails, until the attempts have ended. */
async function failStarts(play: Play): Promise<void> {
  play.trouble('start', 27);
  await play.home.step('break web on pve1');
  await play.minutes(27);
  assert.equal(play.copies.length, 1);
}

for (const [room, isVm] of [
  [1, true],
  [2, false],
] as const)
  story(
    `copies that never ran leave a pool for ${room} to the advised failover${isVm ? '' : ', also if protected'}`,
    { gigabytes: 10, room, isVm },
    async (play) => {
      if (!isVm) await play.home.step('api PUT /nodes/pve1/lxc/101/config protection=1');
      await failStarts(play);
      if (isVm) await play.owner.type('proxwarden ack web');
      assert.equal((await play.owner.type('proxwarden failover web')).code, 0);
      assert.deepEqual([play.isUp, play.copies.length], [true, 1]);
    },
  );

story(
  'a copy that the owner has changed is kept, and named in a refusal for space',
  { gigabytes: 10, room: 1 },
  async (play) => {
    await failStarts(play);
    const [vmid] = play.copies;
    await play.home.step(`snapshot mine of ${vmid}`);
    const stops = play.stage.labs.calls.filter((call) => call.includes('/shutdown')).length;
    const { code, output } = await play.owner.type('proxwarden failover web');
    assert.notEqual(code, 0);
    assert.deepEqual(play.copies, [vmid]);
    assert.equal(play.stage.labs.calls.filter((call) => call.includes('/shutdown')).length, stops);
    assert.ok(output.includes(`\`pct destroy ${vmid}\``), output);
  },
);

story(
  'a copy that has run is kept, and named in a refusal for space',
  { gigabytes: 10, room: 1 },
  async (play) => {
    await play.home.step('break web');
    await play.minutes(25, () => play.record?.error != null);
    const { code, output } = await play.owner.type('proxwarden failover web');
    assert.deepEqual([code, play.copies], [4, [1000101]]);
    assert.ok(output.includes('`pct destroy 1000101`'), output);
    await play.home.step('fix web');
    await play.minutes(10);
    const planned = await play.owner.type('proxwarden failover web --planned');
    assert.ok(planned.output.includes('`proxwarden cleanup web --now --vmid 1000101`'), planned.output);
  },
);

story(
  'a node with free space comes before one whose unused copy may have to stay',
  { gigabytes: 10, room: 1, nodes: 3 },
  async (play) => {
    const file = join(play.stage.folder, 'inventory', 'home.yaml');
    const inventory = readFileSync(file, 'utf8');
    play.stage.inventory(inventory.replace('pve2, pve3, pve1', 'pve2, pve1'));
    await failStarts(play);
    play.stage.inventory(inventory);
    await play.home.step(`snapshot mine of ${play.copies[0]}`);
    assert.equal((await play.owner.type('proxwarden failover web')).code, 0);
    assert.equal(play.meter.place.node, 'pve3');
  },
);

story('after failed starts, the advised ack allows another move', {}, async (play) => {
  await failStarts(play);
  assert.notEqual(play.record?.error, null);
  await play.owner.type('proxwarden ack web');
  await play.minutes(15, () => play.isUp);
  assert.ok(play.isUp);
});

story('an ack without a repair allows only two more moves', {}, async (play) => {
  await play.home.step('break web on pve1', 'each start of 101 on pve2 fails with no bridge');
  await play.minutes(30, () => play.record?.error != null);
  await play.owner.type('proxwarden ack web');
  await play.minutes(45);
  assert.equal(play.stage.labs.calls.filter((call) => call.includes('/pve1/vzdump')).length, 4);
  assert.equal(play.copies.length, 1);
});

for (const command of ['failover web', 'failover --node pve1'])
  story(
    `${command} does not wait for the attempt of a dead node without quorum`,
    { setup: 'init', gigabytes: 40 },
    async (play) => {
      await play.home.step('break web on pve1');
      await play.minutes(15, () => play.stage.lab.busyNodes.length > 0);
      await play.home.step('kill pve1');
      await play.minutes(4);
      await play.owner.type(`proxwarden ${command}`);
      assert.ok(
        play.owner.refusedAfterMinutes <= 1,
        `it refuses after ${play.owner.refusedAfterMinutes} min`,
      );
    },
  );

story(
  'after a rollback, the decision shows the longer of the grace period and the pause',
  {},
  async (play) => {
    const { stage } = play;
    const reason = async (): Promise<string> => {
      for (let n = 0; n < 3; n += 1) await play.home.step('wait 10s', 'run check --count');
      return Decided.parse(await stage.json(['decide', 'web'])).decisions[0].why;
    };
    await play.home.step('break web on pve1', `each start of 101 on pve2 fails with no bridge`);
    assert.match(await reason(), /^grace: /);
    await play.minutes(20, () => play.record?.undone != null);
    assert.match(await reason(), /^retry: .*next attempt in [23] min/);
  },
);
