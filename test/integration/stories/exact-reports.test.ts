/** Invariants 15 and 18: a report names what has failed, what it has cost, and what is left. */

import assert from 'node:assert/strict';
import { story } from '../../compare/directed.ts';

story(
  "the title names the nodes if one has failed, and the other's API hangs",
  { setup: 'init' },
  async (play) => {
    await play.home.step('kill pve1');
    const received = play.listen();
    await play.minutes(4);
    await play.home.step('after /POST .nodes.pve2.lxc vmid=1000101/: in 2s: hang pve2');
    await play.run('failover --node pve1');
    const titles = received().map(({ title }) => title);
    assert.ok(titles.includes('no API responds on pve1 and pve2'), titles.join());
  },
);

story('the stated loss includes the time of an attempt that was given up', { nodes: 3 }, async (play) => {
  const received = play.listen();
  await play.home.step('kill pve1');
  play.breakService('pve2');
  await play.minutes(8);
  await play.run('failover --node pve1');
  await play.minutes(3);
  assert.equal(play.running?.node, 'pve3');
  assert.ok(received().some(({ text }) => text.includes('are missing')));
  assert.deepEqual([...play.reader.faults], []);
});

story(
  "a node's alert does not count the loss of a guest that was shut down",
  { setup: 'init', guests: 3 },
  async (play) => {
    await play.home.step('the owner presses Shutdown on 102');
    await play.run('backup web shop');
    await play.minutes(65);
    const received = play.listen();
    await play.home.step('kill pve1');
    await play.minutes(5);
    assert.match(received()[0]?.text ?? '', /loses (at most )?the changes since 12:\d\d \(1 h/);
  },
);

story('cleanup names a partial copy that only root can delete', {}, async (play) => {
  await play.home.step('after /POST .nodes.pve2.lxc vmid=1000101/: in 2s: kill pve2');
  play.later(12, 'revive pve2');
  play.breakService('pve1');
  await play.minutes(11);
  play.fixService();
  await play.minutes(20);
  assert.deepEqual([play.running?.vmid, play.copies], [101, [1000101]]);
  const { output } = await play.run('cleanup web --now');
  assert.match(output, /CT 1000101 on pve2 .*is kept.*`pct unlock 1000101 && pct destroy 1000101/);
  assert.doesNotMatch(output, /nothing to clean up|no old copies/);
});

story('a warning that asks for nothing is no step', { setup: 'mutual' }, async (play) => {
  await play.home.step('kill pve1');
  await play.minutes(5);
  const received = play.listen();
  await play.run('failover --node pve1');
  await play.minutes(5);
  assert.ok(received().some(({ text }) => /^Details: .*warning: pbs-pve1 is unreachable/m.test(text)));
  assert.deepEqual([...play.reader.faults], []);
});

story('a warning that asks for something has that as its step', { nodes: 3 }, async (play) => {
  await play.home.step('kill pve1');
  await play.minutes(5);
  const received = play.listen();
  play.trouble('backup', 10);
  await play.run('failover --node pve1');
  await play.minutes(5);
  assert.match(
    received().at(-1)?.text ?? '',
    /^→ Run `proxwarden backup web`\.$[^]*CT 1000101 has no backup yet/m,
  );
});

story('the title names the two of three nodes that have failed', { nodes: 3 }, async (play) => {
  const received = play.listen();
  await play.home.step('kill pve1', 'kill pve2');
  await play.minutes(6);
  assert.deepEqual(
    received().map(({ title }) => title),
    ['pve1 and pve2 are unreachable'],
  );
});

story('the step of a failed manual move names its cause', {}, async (play) => {
  await play.owner.type('proxwarden maintenance web --for 1h');
  play.breakService('pve1');
  play.trouble('start', 30);
  await play.minutes(5);
  const { output } = await play.run('failover web');
  assert.match(output, /→ fix the cause on pve2 \(vzstart of CT 1000101 .*QEMU exited with code 1\)/);
});

story('the step between two automatic attempts names their cause', {}, async (play) => {
  const received = play.listen();
  play.breakService('pve1');
  play.trouble('restore', 40);
  await play.minutes(25);
  const steps = received().flatMap(({ text }) => /^→ .*/m.exec(text) ?? []);
  assert.ok(steps.length > 0);
  for (const step of steps) assert.match(step, /fix the cause on pve2 \(vzrestore of CT /i);
});

story('the title names the node without which a failover waits for quorum', {}, async (play) => {
  await play.home.step('kill pve1');
  await play.minutes(5);
  await play.home.step('after /POST .nodes.pve2.lxc vmid=1000101/: in 2s: kill pve2');
  play.later(7, 'revive pve2');
  await play.owner.followAlert(2);
  await play.minutes(14);
  assert.deepEqual([...play.reader.faults], []);
});
