/** A manual `failover` waits for an automatic attempt on an online node, and holds back the next one meanwhile. */

import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { mock, test } from 'node:test';
import { openState } from '../../../lib/state/store.ts';
import { Unattended } from '../../faults/passing/home.ts';
import { here } from '../../support/harness/programs.ts';
import { ONLY } from '../../support/switches.ts';

const [BACKUPS, RESTORES] = [/^POST \S+\/vzdump .*vmid=101/, /^POST \S+\/lxc /];
const LATEST = ['failover', 'web', '--backup', 'latest'];

/** Plays a story that begins during the backup of an automatic move. `failsAfter`: the minutes after which each backup fails. */
function story(title: string, failsAfter: number | null, play: (home: Unattended) => Promise<void>): void {
  if (!new RegExp(ONLY ?? '').test(title)) return;
  test(title, () =>
    new Unattended('a container').play(async (home) => {
      if (failsAfter !== null)
        home.stage.lab.failTasks(({ type, node }) =>
          type === 'vzdump' && node === 'pve1'
            ? { error: 'job errors', afterMs: failsAfter * 60_000 }
            : undefined,
        );
      await home.step('break web on pve1');
      await home.minutes(2);
      for (let n = 0; n < 60 && home.calls(BACKUPS) === 0; n += 1) {
        if (n % 12 === 0) home.stage.background(['check-and-failover']);
        await home.stage.clock.advance(5_000);
      }
      assert.equal(home.calls(BACKUPS), 1);
      await play(home);
    }),
  );
}

for (const argv of [LATEST, ['failover', '--node', 'pve1', '--backup', 'latest']]) {
  story(`"${argv.join(' ')}" moves the guest after a failed attempt`, 2, async (home) => {
    home.stage.background(argv);
    await home.minutes(9, () => home.node !== undefined);
    await home.minutes(1);
    assert.deepEqual([home.node, home.hasLostData, home.record?.waitingCommand], ['pve2', true, undefined]);
  });

  story(`"${argv.join(' ')}" leaves a guest alone that the attempt has moved`, null, async (home) => {
    await home.step(`run ${argv.join(' ')}`, 'expect exit 0');
    assert.deepEqual([home.node, home.hasLostData, home.calls(RESTORES)], ['pve2', false, 1]);
  });

  story(`"${argv.join(' ')}" prints the result of the attempt at a terminal`, null, async (home) => {
    home.stage.program = (start) =>
      here(start.argv[0] === 'failover' ? { ...start, io: { ...start.io, tty: true } } : start);
    await home.step(`run ${argv.join(' ')}`, 'expect exit 0');
    assert.equal(home.stage.log.recent().match(/web is left as it is/g)?.length, 1);
  });
}

story('a guest that recovers in the rollback is left alone', 1, async (home) => {
  await home.step('fix web');
  home.stage.background(['failover', 'web']);
  await home.minutes(3);
  assert.deepEqual([home.node, home.calls(RESTORES), home.calls(BACKUPS)], ['pve1', 0, 1]);
});

for (const command of ['failover web --planned --yes', 'failback web --yes'])
  story(`"${command}" does not wait`, 2, async (home) => {
    await home.step(`run ${command}`, 'expect exit 75');
  });

/** Stands for a command on another host, which renews its hold before each poll. */
async function holdFor(home: Unattended, minutes: number, isDone = (): boolean => false): Promise<void> {
  const { stage } = home;
  for (let n = 0; n < minutes && !isDone(); n += 1) {
    const lease = { host: 'elsewhere', pid: 4711, started: null, heartbeatAt: stage.clock.now() };
    await stage.run(
      openState(stage.machines.stateOf('a'), { clock: stage.clock }).update(({ containers: { web } }) => {
        if (web !== undefined) web.waitingCommand = lease;
      }),
    );
    await home.minutes(1);
  }
}

story('a hold prevents the next attempt until it is no longer renewed', 0.1, async (home) => {
  await holdFor(home, 5);
  assert.equal(home.calls(BACKUPS), 1);
  await home.minutes(2);
  assert.equal(home.calls(BACKUPS), 2);
});

story('a hold ends when the node fails', 0.1, async (home) => {
  await holdFor(home, 1);
  await home.step('kill pve1');
  await holdFor(home, 6, () => home.node !== undefined);
  assert.equal(home.node, 'pve2');
});

story('Ctrl-C ends the hold', 2, async (home) => {
  home.stage.background(LATEST);
  await home.stage.clock.advance(10_000);
  assert.notEqual(home.record?.waitingCommand, undefined);
  home.stage.interrupt();
  await home.stage.clock.advance(5_000);
  assert.equal(home.record?.waitingCommand, undefined);
});

story('a prompt ends the hold', 2, async (home) => {
  const { stage } = home;
  const [stdin, stderr] = [Object.assign(new PassThrough(), { isTTY: true }), new PassThrough()];
  const mocks = [mock.getter(process, 'stdin', () => stdin), mock.getter(process, 'stderr', () => stderr)];
  try {
    // With --debug, a terminal gets plain lines.
    stage.program = (start) =>
      here(start.argv[0] === 'failover' ? { ...start, io: { ...start.io, tty: true } } : start);
    stage.background([...LATEST, '--debug']);
    await stage.clock.advance(10_000);
    assert.notEqual(home.record?.waitingCommand, undefined);
    await home.minutes(9, () => stderr.readableLength > 0);
    assert.match(String(stderr.read()), /Continue\?/);
    assert.equal(home.record?.waitingCommand, undefined);
    await home.minutes(3);
    assert.equal(home.calls(BACKUPS), 2);
  } finally {
    stdin.end('no\n');
    for (const each of mocks) each.mock.restore();
  }
});

test('the wait ends after 15 minutes without progress', () =>
  new Unattended('a container').play(async (home) => {
    const { stage } = home;
    const isStalled = (): boolean => home.calls(BACKUPS) > 0;
    // The process of the attempt lives, but no longer wakes up.
    stage.program = (start) => {
      const { clock } = start.runtime;
      const sleep: typeof clock.sleep = (ms, signal) => clock.sleep(isStalled() ? 60 * 60_000 : ms, signal);
      const stalling = { ...start.runtime, clock: { now: () => clock.now(), sleep } };
      return here(start.argv[0] === 'failover' ? start : { ...start, runtime: stalling });
    };
    await home.step('break web on pve1');
    await home.minutes(9, isStalled);
    const since = stage.clock.now();
    await home.step(`run ${LATEST.join(' ')}`, 'expect exit 75');
    assert.equal(Math.round((stage.clock.now() - since) / 60_000), 15);
    assert.deepEqual([home.record?.waitingCommand, home.calls(RESTORES)], [undefined, 0]);
  }));

story('the wait outlasts a long backup', 18, async (home) => {
  await home.step(`run ${LATEST.join(' ')}`, 'expect exit 0');
  assert.deepEqual([home.node, home.calls(BACKUPS)], ['pve2', 1]);
});

story('the wait ends if the attempt loses its process', 2, async (home) => {
  const runners = [...home.stage.machines.alive.values()];
  home.stage.background(LATEST);
  await home.stage.clock.advance(10_000);
  for (const runner of runners) runner.die();
  await home.stage.clock.advance(20_000);
  assert.deepEqual([home.stage.machines.alive.size, home.calls(RESTORES)], [0, 0]);
});
