/** A storage that is late, or a start that never led to a response, causes no move and no longer wait. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, KINDS, playHome, type Home } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const OFFLINE = "storage 'nas' is not online";
const NAS_IS_LATE = (error: string): string[] => [
  'cron',
  'unmount nas',
  `each start of 101 on pve1 fails with ${error}`,
  'crash 101',
  'cron 6',
  'expect nothing runs of web',
  'tasks well',
  'mount nas',
];
const WITH_ISO = { kind: 'qemu', config: { ide2: 'nas:iso/tools.iso,media=cdrom' } } as const;

for (const [what, home, error] of [
  ['a container whose start names the storage', {}, OFFLINE],
  ['a VM whose start names the storage', { kind: 'qemu' }, OFFLINE],
  ['a VM with an ISO image, whatever its start reports', WITH_ISO, 'mount error: access denied'],
] as const satisfies [string, Home, string][])
  test(`after a late NAS, ${what} is started in place`, () =>
    playHome({ ...AUTOMATIC, ...home }, [
      ...NAS_IS_LATE(error),
      'cron 4',
      'expect running web on pve1',
      'expect copies web 1',
    ]));

test('a guest that still does not start after a late NAS is moved', () =>
  playHome(AUTOMATIC, [
    ...NAS_IS_LATE(OFFLINE),
    "each start of 101 on pve1 fails with startup for container '101' failed",
    'cron 7',
    'expect running web on pve2',
  ]));

test('a guest whose starts keep naming a storage that is listed as active is moved after one more start', () =>
  playHome(AUTOMATIC, [
    'cron',
    `each start of 101 on pve1 fails with ${OFFLINE}`,
    'crash 101',
    'cron 10',
    'expect running web on pve2',
  ]));

/** One minute of the service, which keeps polling during an operation. */
async function minute(stage: Stage): Promise<void> {
  stage.background(['check-and-failover', '--detach', '--for', '55s', '--every', '10s']);
  await stage.clock.advance(60_000);
}

for (const kind of KINDS)
  test(`a start (${kind}) that never led to a response is not measured when the copy responds`, () =>
    playHome({ ...AUTOMATIC, kind, entry: "interval: 10s, checks: [http: 'http://10.0.0.101/']" }, [
      minute,
      'break web on pve1',
      'crash 101',
      ...Array.from({ length: 7 }, () => minute),
      'join',
      'expect running web on pve2',
      (stage) => {
        const took = stage.state().containers['web']?.starts?.took ?? [];
        assert.deepEqual(
          took.filter((ms) => ms > 60_000),
          [],
        );
      },
    ]));

test('a slow start that leads to a response is measured', () =>
  playHome(
    {
      world: {
        containers: [{ vmid: 102, name: 'db', node: 'pve1', serves: ['tcp 10.0.0.102:5432 after 150s'] }],
      },
      more: '  db: { vmid: 102, nodes: [pve2], checks: [tcp:10.0.0.102:5432] }',
    },
    [
      'cron 4',
      'stop 102 by hand',
      'cron',
      'start 102 by hand',
      'cron 4',
      (stage) => assert.ok((stage.state().containers['db']?.starts?.took.at(-1) ?? 0) >= 150_000),
    ],
  ));
