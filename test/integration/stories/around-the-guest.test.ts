/** What scripts, jobs and unprotected guests do around a protected guest. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openState } from '../../../lib/state/store.ts';
import { AUTOMATIC, playHome } from '../../support/harness/one-guest.ts';

const POWER_CUT = ['kill pve1', 'kill pve2', 'kill pve3', 'wait 30m', 'revive pve2', 'revive pve3'];

for (const [name, before, after, result] of [
  ['just before a power cut is failed over', [], POWER_CUT, 'running web on pve2'],
  ['long before a power cut stays stopped', [], ['wait 2h', 'cron', ...POWER_CUT], 'nothing runs of web'],
  [
    'without onboot stays stopped',
    ['api PUT /nodes/pve1/lxc/101/config onboot=0'],
    POWER_CUT,
    'nothing runs of web',
  ],
  ['before only its node was shut down stays stopped', [], ['shutdown pve1'], 'nothing runs of web'],
] as const)
  test(`a guest that was stopped ${name}`, () =>
    playHome(AUTOMATIC, [
      'cron',
      ...before,
      'api POST /nodes/pve1/lxc/101/status/shutdown',
      'cron',
      ...after,
      'wait 20m',
      'cron 5',
      `expect ${result}`,
    ]));

for (const [order, waits] of [
  [1, true],
  [3, false],
] as const)
  test(`after a boot, order=2 ${waits ? 'waits' : 'does not wait'} for an unprotected guest with order=${order}`, async () => {
    const files = { vmid: 100, name: 'files', node: 'pve1', config: { startup: `order=${order},up=200` } };
    const started: Record<string, number> = {};
    await playHome(
      {
        config: { startup: 'order=2' },
        world: { vms: [files] },
        failover: 'auto: true, autostart: proxwarden',
      },
      [
        'cron 2',
        'shutdown pve1',
        'wait 5m',
        ({ lab, clock }) =>
          lab.onChange(() => {
            for (const { hostname } of lab.running()) started[hostname] ??= clock.now();
          }),
        'revive pve1',
        'cron 3',
        'expect running web on pve1',
      ],
    );
    assert.equal((started['web'] ?? 0) - (started['files'] ?? 0) >= 200_000, waits);
  });

test('a guest that starts on a protected address is reported within an hour', () => {
  const config = { net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:0F:0F:0F,ip=10.0.0.101/24' };
  const containers = [{ vmid: 150, name: 'other', node: 'pve2', running: false, config }];
  return playHome({ world: { containers } }, [
    'cron',
    'start 150 by hand',
    'wait 1h',
    'cron',
    'expect 1 mails of /CT 150 on pve2 also uses its address/',
  ]);
});

test('the jobs of a node with outdated configs cause no alert', () =>
  playHome({ ...AUTOMATIC, world: { nodes: ['pve1', 'pve2'], qdevice: true, jobs: [{ id: 'nightly' }] } }, [
    'cron',
    'kill pve1',
    'cron 4',
    'expect running web on pve2',
    'kill pve2',
    // The check of the jobs is still due.
    (stage) =>
      openState(stage.stateOf(stage.who), stage)
        .update(({ containers }) => void Object.assign(containers['web'] ?? {}, { coverage: null }))
        .then(() => undefined),
    'plug pve1 on',
    'wait 1m',
    'cron 2',
    'expect exit 4',
    'expect 0 mails of /backup job/',
  ]));
