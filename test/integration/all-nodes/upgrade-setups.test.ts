/** Upgrades from the previous release with watchdogs, in a mutual pair and during an operation, and the way back. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { playHome, AUTOMATIC } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { perform } from '../../support/harness/steps.ts';
import { stageOf } from '../../support/reads/play.ts';
import { OLD, olderCluster, skip, withPrevious } from './upgrading.ts';

describe('with watchdogs', { skip }, () => {
  const service = (minutes: number): string[] => [
    `cron on pve1 pve2 pve3, ${minutes} times --for 55s --every 10s --detach`,
    'join',
    'join',
  ];
  for (const [failed, guest, upgraded] of [
    ['pve1', 'web', ['pve1']],
    ['pve1', 'web', ['pve2']],
    ['pve1', 'web', ['pve2', 'pve3']],
    ['pve1', 'web', ['pve1', 'pve2', 'pve3']],
    ['pve2', 'db', ['pve1']],
    ['pve2', 'db', ['pve2']],
    ['pve2', 'db', ['pve1', 'pve3']],
  ] as const)
    test(`${failed} fails after the upgrade of ${upgraded.join(' and ')}, and its guest is failed over`, async (t) => {
      const world = { vms: [{ vmid: 201, name: 'nvr', node: failed === 'pve1' ? 'pve2' : 'pve1' }] };
      const { play, upgrade, titles } = await olderCluster(t, 3, { failover: ', auto: true', world });
      await play(
        'as pve1',
        'run init --watchdog --accept-resets --has-boot-hold',
        'expect exit 0',
        ...service(2),
      );
      upgrade(...upgraded);
      await play(...service(1));
      titles();
      await play(`kill ${failed}`, ...service(7), `expect answers ${guest}`, `expect copies ${guest} 2`);
      const sent = titles();
      assert.equal(sent.filter((title) => title.includes(`${failed} is down`)).length, 1, sent.join());
    });
});

describe('in a mutual pair, whose nodes share no state', { skip }, () => {
  const polls = (count: number): string[] => [`cron on pve1 pve2, ${count} times`, 'join'];
  for (const [failed, guest, survivor] of [
    ['pve1', 'web', 'pve2'],
    ['pve2', 'db', 'pve1'],
  ] as const)
    for (const upgraded of [['pve1'], ['pve2'], ['pve1', 'pve2']])
      test(`${failed} fails after the upgrade of ${upgraded.join(' and ')}`, async (t) => {
        const stage = stageOf('mutual-plain');
        t.after(() => stage.close());
        const older = withPrevious(stage, ['pve1', 'pve2']);
        const alerts = (): string[] =>
          Object.entries(stage.machines.state(survivor).needs).flatMap(([key, { toldAt }]) =>
            toldAt === null ? [] : key,
          );
        await perform(stage, ...polls(2));
        const before = alerts();
        for (const node of upgraded) older.delete(node);
        await perform(stage, ...polls(3), 'expect 0 calls of /^POST/');
        assert.deepEqual(alerts(), before);
        await perform(stage, `kill ${failed}`, ...polls(4));
        assert.deepEqual(
          alerts().filter((key) => !before.includes(key)),
          [`container ${guest}`],
        );
        await perform(
          stage,
          `as ${survivor}`,
          `run fence confirm ${failed}`,
          'cron',
          `expect running ${guest} on ${survivor}`,
        );
        await perform(
          stage,
          `revive ${failed}`,
          ...polls(3),
          `expect running web on ${survivor}`,
          `expect running db on ${survivor}`,
        );
      });
});

describe('on a single host', { skip }, () => {
  let older = new Set<string>();
  const previous = (stage: Stage): void => void (older = withPrevious(stage, ['a']));
  const upgrade = (): void => older.clear();

  for (const call of ['POST .nodes.pve2.lxc ', 'POST .*1000101.status.start', 'POST .nodes.pve2.vzdump'])
    test(`a failover that the previous release has left after ${call} is finished`, () =>
      playHome(AUTOMATIC, [
        previous,
        'cron',
        `after /${call}/: runner dies`,
        'kill pve1',
        'cron 3',
        'expect exit killed',
        upgrade,
        'cron 2',
        'expect exit 0',
        'expect running web on pve2',
        'expect copies web 2',
        'expect 1 calls of /POST .nodes.pve2.lxc /',
      ]));

  /** The steps of the manual. */
  function goBack(stage: Stage): void {
    const dir = stage.stateOf('a');
    renameSync(join(dir, `state.format-${OLD}.json`), join(dir, 'state.json'));
    const journals = readdirSync(dir, { recursive: true, encoding: 'utf8' }).filter(
      (file) =>
        /^[^/]+\/op-.*\.json$/.test(file) && readFileSync(join(dir, file), 'utf8').includes('"version": 4'),
    );
    assert.notDeepEqual(journals, []);
    for (const file of [...journals, 'outbox.json']) rmSync(join(dir, file), { force: true });
    older.add('a');
  }

  test('the previous release works again with the file that the conversion has kept', () =>
    playHome(AUTOMATIC, [
      previous,
      'cron',
      upgrade,
      'cron',
      'run failover web --planned',
      'expect running web on pve2',
      goBack,
      'cron',
      'expect exit 0',
      'kill pve2',
      'cron 4',
      'expect answers web',
    ]));
});
