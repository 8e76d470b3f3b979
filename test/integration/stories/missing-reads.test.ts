/** A read without a response neither holds up the guests that do not need it, nor ends a rollback. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, KINDS, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

/** Beside web, a VM with that check, which is blocked for lack of a backup. */
function withBlockedVm(check: string): Home {
  return {
    world: { vms: [{ vmid: 201, name: 'vm', node: 'pve1', agent: true }] },
    more: `  vm: { vmid: 201, nodes: [pve2, pve3], checks: [${check}] }`,
  };
}

function failoverWithin(seconds: number): StoryStep {
  return async (stage) => {
    const begunAt = stage.clock.now();
    await stage.command(['failover', '--node', 'pve1', '--confirm-off', 'pve1']);
    assert.ok(stage.clock.now() - begunAt < seconds * 1000, `it took ${stage.clock.now() - begunAt} ms`);
  };
}

const DOWN = ['cron', 'kill pve1', 'cron 3'];
const MOVED = ['expect exit 4', 'expect said /vm was not moved/', 'expect running web on pve2'];

for (const check of ['agent: ping', 'runs: true'])
  test(`the check "${check}" on the failed node is no slow read`, () =>
    playHome(withBlockedVm(check), [
      ...DOWN,
      failoverWithin(90),
      'expect not said /responds slowly/',
      ...MOVED,
    ]));

test('a guest that only awaits the confirmation does not wait long for the reads of a blocked one', () =>
  playHome(withBlockedVm('agent: ping'), [
    ...DOWN,
    'always /GET .nodes.pve3.network/ answers nothing',
    failoverWithin(420),
    ...MOVED,
  ]));

const RESTORE = '/POST .nodes.pve2.(lxc|qemu) vmid/';
const SLOW = [
  '999 times /GET .cluster.resources/ waits 9s',
  '999 times /GET .(nodes.pve1|cluster.status|cluster.ha)/ waits 2s',
];

function failedMove(...faults: readonly string[]): string[] {
  return [
    'cron',
    ...faults.map((fault) => `before ${RESTORE}: ${fault}`),
    `always ${RESTORE} answers 500 no`,
    'run failover web --planned --to pve2',
    'expect said /cannot roll back \\S+ yet/',
    'expect nothing runs of web',
  ];
}

for (const kind of KINDS)
  for (const [what, ...faults] of [
    ['stale reads', ...SLOW],
    ['an unknown status', 'always /GET .nodes.pve1.*status.current/ answers nothing'],
    ['an unreadable config', 'always /GET .nodes.pve1.*101.config/ answers nothing'],
  ] as const)
    test(`a rollback waits with an alert for ${what} (${kind})`, () =>
      playHome({ kind }, [
        ...failedMove(...faults),
        'cron 2',
        'expect 1 mails of /cannot roll back/',
        'no faults',
        'cron',
        'expect running web on pve1',
        'expect onboot 101 on',
      ]));

test('a guest whose rollback waits starts with its node', () =>
  playHome({}, [
    ...failedMove(...SLOW),
    'expect said /the last poll is \\d+ s old/',
    'no faults',
    'reboot pve1',
    'wait 3m',
    'expect running web on pve1',
    'cron 2',
    'expect exit 0',
  ]));

test('a rollback that waits gives way to a failover if its node fails', () =>
  playHome({}, [
    ...failedMove(...SLOW),
    'no faults',
    'kill pve1',
    'cron 4',
    'run failover web --confirm-off pve1',
    'expect answers web',
  ]));

for (const kind of KINDS)
  for (const [who, { more, ...setup }, failover] of [
    ['a confirmed', { more: '' }, 'run failover --node pve1 --confirm-off pve1'],
    ['an automatic', AUTOMATIC, 'cron 3'],
  ] as const)
    test(`${who} failover waits if the original's onboot cannot be read back (${kind})`, () =>
      playHome({ ...setup, kind, more: `${more}\nshell: { ssh: { user: root } }` }, [
        'cron',
        `after ${RESTORE}: 4 times /SHELL read-config/ answers nothing`,
        'kill pve1',
        'cron 2',
        failover,
        'expect running web on pve2',
        'run history web',
        'expect not said /cancelled/',
        'expect 1 calls of /SHELL set-onboot/',
      ]));

test("no copy starts for as long as the original's onboot cannot be read back", () =>
  playHome({ ...AUTOMATIC, more: `${AUTOMATIC.more}\nshell: { ssh: { user: root } }` }, [
    'cron',
    `after ${RESTORE}: always /SHELL read-config/ answers nothing`,
    'kill pve1',
    'cron 5',
    'expect nothing runs of web',
    'expect 1 mails of /onboot setting of CT 101 on pve1 is unknown .*the connection to pve. was lost/',
    'expect 1 mails of /`proxwarden doctor` to test the root shell/',
  ]));
