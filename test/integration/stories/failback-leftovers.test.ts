/** Invariant 15: a failback leads back to the original vmid, and neither it nor its cleanup leaves anything behind. */

import { test } from 'node:test';
import { AUTOMATIC, KINDS, playHome, playSteps } from '../../support/harness/one-guest.ts';
import { loadScenario } from '../../support/harness/scenario.ts';
import { Stage } from '../../support/harness/stage.ts';

const OUTAGE = ['kill pve1', 'cron 4', 'plug pve1 on', 'revive pve1', 'wait 20m', 'cron 2'];
const FAILBACK = 'run failback web --original-vmid --yes';
const CYCLE = [...OUTAGE, FAILBACK, 'expect exit 0', 'wait 2h', 'cron 2'];
const CLEANUP = 'run cleanup web --now --yes web';
const HOME = { ...AUTOMATIC, world: { drills: true } };

for (const [kind, cycles] of [
  ['lxc', [...CYCLE, ...CYCLE, ...CYCLE]],
  ['qemu', [...CYCLE, ...CYCLE]],
] as const)
  test(`one cleanup deletes the copies of several failbacks (${kind})`, () =>
    playHome({ ...HOME, kind }, ['cron', ...cycles, CLEANUP, 'expect copies web 1']));

test('a cleanup after two failbacks keeps a copy that was used in between', () =>
  playHome(HOME, [
    'cron',
    ...CYCLE,
    'two copies may run',
    'start 1000101 by hand',
    'stop 1000101 by hand',
    'cron',
    ...CYCLE,
    CLEANUP,
    'expect copies web 2',
    'expect vmid 1000101 on pve2',
  ]));

test('without a NAS, a guest regains its vmid on its own node', () => {
  const { world, inventory } = loadScenario('keeper-failover');
  return playSteps(new Stage(world, { inventory }), [
    'cron on pve1 pve2, 2 times',
    'join',
    'as pve1',
    'snapshot old of 101, 3h ago',
    'run failover web --planned --yes',
    'run failback web --keep-original --yes',
    'expect vmid 2000101 on pve1',
    'run failback web --accept-loss snapshot:old --yes',
    'expect exit 0',
    'expect onboot 101 on',
    'expect answers web',
    'expect no data destroyed',
  ]);
});

const TEST_RESTORE = '/POST .nodes.pve1.(lxc|qemu) .*vmid=999000101/';
const SHELL = { ...HOME, more: `${HOME.more}\nshell: { ssh: { user: root } }` };

/** The power is cut during the failback's test restore, or after it. */
function cutFailback(when: string): string[] {
  return [
    'cron',
    ...OUTAGE,
    when,
    FAILBACK,
    'expect vmid 999000101 on pve1',
    'revive pve1',
    'wait 2m',
    'cron 3',
  ];
}
const MID_RESTORE = cutFailback(`after ${TEST_RESTORE}: in 500ms: kill pve1`);

for (const kind of KINDS)
  test(`a run deletes the test copy of a failback whose node lost power during its restore (${kind})`, () =>
    playHome({ ...SHELL, kind }, [
      'always /SHELL read-archive/ answers nothing',
      ...MID_RESTORE,
      'expect no vmid 999000101',
      'expect 0 mails of /still uses space/',
    ]));

test('a run deletes the complete test copy of a failback whose node lost power', () =>
  playHome(HOME, [...cutFailback('before /DELETE .*999000101/: kill pve1'), 'expect no vmid 999000101']));

test('without a root shell, one alert names the command that deletes such a locked test copy', () =>
  playHome(HOME, [
    ...MID_RESTORE,
    'wait 25h',
    'cron 2',
    'expect 1 mails of /→ .*`pct unlock 999000101 && pct destroy 999000101/',
  ]));
