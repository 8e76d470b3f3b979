/** VMs that are frozen, or whose reboot, hibernation or resume takes its time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { story } from '../../compare/directed.ts';
import { AUTOMATIC, playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const VM = { ...AUTOMATIC, kind: 'qemu' } as const;
const NO_STOP = 'expect 0 calls of /101.status.(stop|shutdown|reboot|reset)/';
const habit =
  (takesMs: number): StoryStep =>
  ({ lab }) =>
    lab.setShutdown('web', { takesMs });

for (const [isVm, steps] of [
  [true, ['qm reboot 101', 'qm stop 101 && qm start 101']],
  [false, ['pct reboot 101']],
] as const)
  story(
    `the advice for a dead service is ${steps.join(', then ')}, before a move`,
    { isVm },
    async (play) => {
      play.edit(['defaults', 'failover', 'auto'], false);
      const received = play.listen();
      play.breakService('pve1');
      await play.minutes(8);
      assert.deepEqual(received().at(-1)?.commands, [...steps, 'proxwarden failover web']);
    },
  );

test('a reboot that outlasts its task is not interrupted, and the VM is started afterward', () =>
  playHome(VM, [
    'cron',
    'web needs 7m to shut down',
    'the owner presses Reboot on 101',
    'cron 14',
    NO_STOP,
    'expect running web on pve1',
    'expect answers web',
  ]));

test('a frozen VM that ignores a reboot is restarted after rebootGrace', () =>
  playHome(VM, [
    'cron',
    habit(Infinity),
    'break web on pve1',
    'the owner presses Reboot on 101',
    'cron 13',
    NO_STOP,
    'cron 5',
    'expect 1 calls of /101.status.stop/',
  ]));

test('a slow hibernation raises no alert', () =>
  playHome({ kind: 'qemu' }, [
    'cron',
    habit(400_000),
    'api POST /nodes/pve1/qemu/101/status/suspend todisk=1',
    'cron 10',
    'expect verdict of web stopped-by-hand',
    'expect no mail',
  ]));

test('the lock of a hibernation without a task is reported', () =>
  playHome(VM, [
    'cron',
    ({ lab }) => lab.editConfig(101, (text) => `lock: suspending\n${text}`),
    'break web',
    'cron 5',
    'expect mail /qm unlock 101/',
  ]));

for (const minutes of [5, 30])
  test(`after a sleep of ${minutes} min, a resumed VM gets its whole grace period, and no more`, () =>
    playHome(VM, [
      'cron',
      'VM 101 goes to sleep',
      `cron ${minutes}`,
      'break web on pve1',
      'the owner presses Resume on 101',
      'cron 2',
      'expect no calls',
      'cron 2',
      'expect 1 calls of /101.status.start/',
    ]));
