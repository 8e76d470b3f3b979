/** One of two nodes is upgraded, and boots alone. Its state must not win in a format that its peer cannot repair. */

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { describe, test, type TestContext } from 'node:test';
import { MARKER_PREFIX } from '../../../lib/model/cluster/boot-hold.ts';
import type { LocalNode } from '../../../lib/model/cluster/local-node.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { clusterOf, type Play } from './cluster.ts';
import { NEW, OLD, olderCluster, skip, withPrevious, type Upgrading } from './upgrading.ts';

const POWER_CUT = ['sync pve1', 'sync pve2', 'kill pve1', 'kill pve2', 'wait 2m'];
const FAILED_OVER = [
  'kill pve1',
  4,
  'as pve2',
  'answer yes',
  'run failover --node pve1',
  'expect running web on pve2',
  2,
];
/** pve1 has missed the failover of web, and boots while pve2 is off. */
const OUTDATED = [...FAILED_OVER, 'sync pve2', 'kill pve2', 'wait 2m', 'revive pve1', 6];
const REPAIRED = ['expect running web on pve2', 'expect onboot 101 off', 'expect no data destroyed'];

/** pve1, with web, has been upgraded. */
async function halfUpgraded(t: TestContext, qdevice = true): Promise<Upgrading> {
  const cluster = await olderCluster(t, 2, { world: { qdevice } });
  cluster.upgrade('pve1');
  await cluster.play(2);
  return cluster;
}

function markers({ play: { stage } }: Pick<Upgrading, 'play'>): string[] {
  return ['pve1', 'pve2'].filter((node) =>
    existsSync(stage.machines.clusterFs?.real('pve1', MARKER_PREFIX + node) ?? ''),
  );
}

describe('an upgraded node that boots alone', { skip }, () => {
  test('starts its guests and takes over once the witness has cleared it', async (t) => {
    const { play, format } = await halfUpgraded(t);
    await play(...POWER_CUT, 'revive pve1', 2, 'expect running web on pve1', 3);
    assert.equal(format('pve1'), NEW);
    await play('as pve1', 'answer yes', 'run failover --node pve2', 'expect running db on pve1');
  });

  const CLEARINGS = {
    'reconcile --end-hold': ['run reconcile --end-hold'],
    'failover --node': ['answer no', 'answer yes', 'run failover --node pve2'],
  };
  for (const [command, steps] of Object.entries(CLEARINGS))
    test(`keeps the format without a witness, until the owner runs ${command}`, async (t) => {
      const { play, format, titles } = await halfUpgraded(t);
      await play(...POWER_CUT, 'unmount nas', 'revive pve1', 8, 'expect nothing runs of web');
      await play('as pve1', 'run pause', 'expect exit 4', 'expect said /has not taken over/');
      assert.deepEqual([format('pve1'), titles()], [OLD, ['pve1 does not start its guests']]);
      await play(...steps, 2, 'expect running web on pve1');
      assert.equal(format('pve1'), NEW);
    });

  test('journals no start of a guest that its witness needs, which the older node could not read', async (t) => {
    const storages = [
      { id: 'local', content: ['rootdir', 'images'] },
      { id: 'nas', type: 'nfs', shared: true, content: ['backup'], server: '10.0.0.101' },
    ];
    const failover = ', autostart: proxwarden';
    const { play, upgrade, format } = await olderCluster(t, 2, {
      world: { qdevice: true, storages },
      failover,
    });
    upgrade('pve1');
    await play(2, ...POWER_CUT, 'revive pve1', 5, 'expect nothing runs of web');
    assert.equal(format('pve1'), OLD);
    await play('as pve1', 'run reconcile --end-hold', 4, 'expect running web on pve1');
  });

  test('without a QDevice, takes over with the confirmation that gives it quorum', async (t) => {
    const { play, format } = await halfUpgraded(t, false);
    await play(
      ...POWER_CUT,
      'revive pve1',
      5,
      'as pve1',
      'answer no',
      'answer yes',
      'answer yes',
      'run failover --node pve2',
    );
    await play('expect running db on pve1', 2, 'expect running web on pve1');
    assert.equal(format('pve1'), NEW);
  });

  test('keeps the format if it has missed a failover, so that the older node repairs the configs', async (t) => {
    const cluster = await halfUpgraded(t);
    const { play, format, news } = cluster;
    await play(...OUTDATED, 'expect nothing runs of web');
    const alert = news().at(-1);
    assert.deepEqual(
      [format('pve1'), alert?.title, markers(cluster)],
      [OLD, 'pve1 has missed a failover', ['pve1']],
    );
    // More writes make this database the one that wins.
    await play('wait 5h', 'revive pve2', 6, ...REPAIRED);
    assert.deepEqual([format('pve1'), markers(cluster), play.stage.lab.violations], [OLD, [], []]);
  });

  test('also asks the witness if its hold has ended without ProxWarden', async (t) => {
    const { play, format } = await halfUpgraded(t);
    await play(
      ...OUTDATED.slice(0, -1),
      'unmount nas',
      'wait 5m',
      'expect running web on pve1',
      'mount nas',
      4,
    );
    assert.equal(format('pve1'), OLD);
  });

  test('asks the owner if its guests have started without a witness, and leaves their onboot alone', async (t) => {
    const { play, format, titles } = await halfUpgraded(t);
    await play(...POWER_CUT, 'unmount nas', 'revive pve1', 'wait 5m', 'expect running web on pve1', 4);
    assert.equal(format('pve1'), OLD);
    assert.deepEqual(titles(), ['web is not protected']);
    await play('as pve1', 'run reconcile --end-hold', 'expect exit 0', 2, 'expect onboot 101 on');
    assert.equal(format('pve1'), NEW);
  });

  test('takes over after a missed failover if the owner gives the other node up', async (t) => {
    const { play, format } = await halfUpgraded(t);
    await play(
      ...OUTDATED,
      'as pve1',
      'run reconcile --end-hold',
      'expect exit 0',
      4,
      'expect nothing runs of web',
    );
    assert.equal(format('pve1'), NEW);
    assert.equal(play.stage.machines.state('pve1').needs['container web']?.wasUrgent, true);
  });
});

describe('the marker rule during an upgrade', { skip }, () => {
  test('a waiting node removes the marker that holds the older one', async (t) => {
    const cluster = await halfUpgraded(t);
    const { play, format } = cluster;
    // pve1 does not boot, since its hold would remove the marker.
    await play('cut pve1', 'wait 1m', 'cron on pve2, 2 times', 'join', 'join', 'sync pve2', 'kill pve2');
    await play('revive pve2', 'mend pve1', 'wait 90s', 'expect nothing runs of db');
    assert.deepEqual(markers(cluster), ['pve2']);
    await play('cron on pve1', 'join', 'join');
    assert.deepEqual([format('pve1'), markers(cluster)], [OLD, []]);
    await play(2, 'expect running db on pve2');
  });

  test('a waiting node that boots with the older one accepts its failover', async (t) => {
    const cluster = await halfUpgraded(t);
    const { play, format } = cluster;
    await play(...FAILED_OVER, 'sync pve2', 'kill pve2', 'wait 2m', 'revive pve2', 'revive pve1', 3);
    await play(...REPAIRED, 'expect running db on pve2');
    assert.deepEqual([format('pve1'), markers(cluster)], [OLD, []]);
  });

  test('a node that has taken over repairs its failover, if the database of the older node wins', async (t) => {
    const { play, format } = await halfUpgraded(t);
    await play(
      'kill pve2',
      4,
      'as pve1',
      'answer yes',
      'run failover --node pve2',
      2,
      'sync pve1',
      'kill pve1',
    );
    await play(
      'two copies may run',
      'revive pve2',
      3,
      'wait 5h',
      'kill pve2',
      'revive pve1',
      'revive pve2',
      5,
    );
    await play('expect running db on pve1', 'expect onboot 102 off', 'expect no data destroyed');
    assert.equal(format('pve1'), NEW);
  });

  test('a hold that waits for an older node advises its upgrade, which ends it', async (t) => {
    const { play, upgrade, news } = await halfUpgraded(t);
    await play(
      ...FAILED_OVER,
      'sync pve2',
      'kill pve2',
      'unmount nas',
      'revive pve1',
      4,
      'two copies may run',
    );
    await play('as pve1', 'run reconcile --end-hold', 2, 'wait 5h', 'kill pve1', 'mount nas');
    news();
    await play('revive pve1', 'revive pve2', 8);
    const messages = news();
    const held = messages.find(({ title }) => title === 'pve1 does not start its guests');
    assert.match(held?.message ?? '', /To upgrade pve2, run `proxwarden install --all-nodes` on pve1/);
    assert.ok(messages.every(({ message }) => !message.includes('--end-hold')));
    upgrade('pve2');
    await play(4, 'expect vmid 1000101 on pve2', 'expect answers web', 'expect no data destroyed');
  });
});

describe('a hold and a program of different releases', { skip }, () => {
  /** That hold reads markers, but no answers. integration/shell/boot-hold has its real text. */
  function withOlderHold(stage: Stage): void {
    const { program } = stage;
    stage.program = (start) => {
      const { localNode = assert.fail() } = start.runtime;
      localNode.answerHold('', 'all');
      const isHolding: LocalNode['isHolding'] = (reads) => reads === 'markers' && localNode.isHolding();
      return program({ ...start, runtime: { ...start.runtime, localNode: { ...localNode, isHolding } } });
    };
  }
  const withOlderProgram = (stage: Stage): void => void withPrevious(stage, ['pve1', 'pve2']);

  /** Both have just booted. The database of pve1 has won, which lacks the failover of web. */
  async function bothRanAlone(t: TestContext, prepare: (stage: Stage) => void): Promise<Play> {
    const play = await clusterOf(t, 2, { prepare });
    await play('kill pve2', 'wait 1m', 'pvecm expected 1 on pve1', 2, 'wait 5h', 'kill pve1');
    await play(
      'revive pve2',
      'wait 1m',
      'pvecm expected 1 on pve2',
      5,
      'as pve2',
      'run failover web --confirm-off pve1',
    );
    await play(
      'expect running web on pve2',
      'kill pve2',
      'wait 1m',
      'revive pve1',
      'revive pve2',
      'wait 90s',
    );
    await play('expect nothing runs of web');
    assert.deepEqual(markers({ play }), ['pve1']);
    return play;
  }

  for (const [mix, prepare] of [
    ['the new hold with the previous program', withOlderProgram],
    ['the hold of 0.11.0 with the new program', withOlderHold],
  ] as const) {
    test(`${mix} starts the guests of a node that boots alone`, async (t) => {
      const play = await clusterOf(t, 2, { world: { qdevice: true }, prepare });
      await play(
        ...POWER_CUT,
        'revive pve1',
        2,
        'expect running web on pve1',
        3,
        'expect running web on pve1',
      );
    });

    test(`${mix} waits for the repair after both nodes have run alone`, async (t) => {
      const play = await bothRanAlone(t, prepare);
      await play(3, ...REPAIRED, 'expect running db on pve2');
      assert.deepEqual([markers({ play }), play.stage.lab.violations], [[], []]);
    });
  }

  // 0.11.0 does not recognize the new hold, and removes its marker after 150 s. So a downgrade replaces the hold.
  test('the hold of 0.11.0 with the new program keeps waiting for a peer that does not poll', async (t) => {
    const play = await bothRanAlone(t, withOlderHold);
    await play('cron on pve1, 5 times', 'join', 'join', 'expect nothing runs of web');
    await play('expect mail /pve1 does not start its guests/', 3, ...REPAIRED);
  });
});
