/** The README's inventory on two nodes, where the operator lowers the votes and confirms the failover. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { story, type Play } from '../../compare/directed.ts';

const COMMANDS = ['pvecm expected 1', 'proxwarden failover --node pve1'];

/** Those of the daily check, apart from the one about the rare runs of a quiet story. */
const warnings = ({ stage }: Play): string[] =>
  (stage.state().ahead ?? assert.fail()).found.flatMap(({ key }) => (key.startsWith('cron-rare') ? [] : key));

const Diagnosed = z.object({ findings: z.array(z.object({ id: z.string(), level: z.string() })) });

async function quorumLevels(play: Play): Promise<string[]> {
  const { findings } = Diagnosed.parse(JSON.parse((await play.run('doctor --json')).output));
  return findings.flatMap(({ id, level }) => (id === 'quorum-fragile' ? level : []));
}

for (const [how, title] of [
  ['kill', 'pve1 is down, with its guest web'],
  ['cut', 'pve1 is down, with its guest web'],
] as const)
  story(`the first alert names the node, its guest and both commands (${how})`, {}, async (play) => {
    const received = play.listen();
    await play.home.step(`${how} pve1`);
    await play.minutes(6);
    assert.deepEqual(
      received().map((each) => [each.title, each.commands]),
      [[title, COMMANDS]],
    );
    for (const line of ['failover web', 'status'])
      assert.deepEqual([...new Set((await play.run(line)).commands)], COMMANDS, line);
    assert.match((await play.run('failover --node pve1')).output, /pvecm expected 1/);
    if (how === 'cut') await play.home.step('kill pve1');
    await play.owner.recover();
    await play.minutes(5);
    assert.deepEqual(
      [play.isUp, play.owner.commands, received().filter(({ isUrgent }) => isUrgent).length],
      [true, 2, 1],
    );
  });

story(
  'the alert states the age of the newest backup, which the remaining node lists without quorum',
  {},
  async (play) => {
    await play.home.step('back up 101 on nas');
    const received = play.listen();
    const newestAt = Math.max(...play.stage.lab.storages.archives.map(({ at }) => at));
    await play.home.step('kill pve1');
    await play.minutes(3);
    assert.equal(play.stage.state().needs['sight']?.about?.backupAt, newestAt);
    const time = new Date(newestAt).toISOString().slice(11, 16);
    assert.deepEqual(
      received().map(({ text }) => /^A failover loses the changes since (\S+) \(2 min/m.exec(text)?.[1]),
      [time],
    );
  },
);

story('a backup storage that hangs does not delay that alert', {}, async (play) => {
  const received = play.listen();
  await play.home.step('kill pve1', 'mount of nas hangs on pve2');
  await play.minutes(3);
  assert.deepEqual(
    received().map(({ commands }) => commands),
    [COMMANDS],
  );
});

story('a node that has booted alone is not told to lower the votes', {}, async (play) => {
  const received = play.listen();
  await play.home.step('kill pve1', 'kill pve2');
  play.later(3, 'revive pve2');
  await play.minutes(18);
  assert.ok(received().length > 0);
  assert.deepEqual(
    received().flatMap(({ commands }) => commands),
    [],
  );
});

story(
  'the daily check and `status` are quiet, `doctor` warns, and `audit` predicts both commands',
  {},
  async (play) => {
    await play.minutes(25 * 60);
    assert.deepEqual([warnings(play), play.stage.state().ahead?.ifNodeDies], [[], { web: 'by-hand' }]);
    assert.doesNotMatch((await play.run('status')).output, /would not|cannot fail over|quorum/);
    assert.deepEqual(await quorumLevels(play), ['warn']);
    assert.match(
      (await play.run('audit')).output,
      /pvecm expected 1 .*on pve2[^]*proxwarden failover --node pve1/,
    );
  },
);

story('an obstacle behind both commands is reported', { room: 0.3, gigabytes: 40 }, async (play) => {
  await play.minutes(25 * 60);
  assert.deepEqual(warnings(play), ['target']);
});

story(
  'where a plug is meant to act alone, the missing quorum stays a failure',
  { setup: 'plugs' },
  async (play) => {
    await play.minutes(25 * 60);
    assert.deepEqual(play.stage.state().ahead?.ifNodeDies, { web: 'blocked' });
    assert.deepEqual(await quorumLevels(play), ['fail']);
  },
);

story(
  'on the last of two nodes, `failover NAME` names the command for the node',
  { setup: 'init' },
  async (play) => {
    await play.home.step('kill pve1');
    await play.minutes(4);
    assert.deepEqual((await play.run('failover web')).commands, ['proxwarden failover --node pve1']);
  },
);
