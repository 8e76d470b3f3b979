/** Invariant 15: a guest returns to its vmid in the space that it has, and loses its original only by name. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, KINDS, playHome, type Home } from '../../support/harness/one-guest.ts';

const OUTAGE = ['cron', 'kill pve1', 'cron 4', 'plug pve1 on', 'revive pve1', 'wait 2m', 'cron 2'];
const FAILBACK = 'run failback web --original-vmid --yes';
const AT_HOME = [
  'expect exit 0',
  'expect vmid 101 on pve1',
  'expect running web on pve1',
  'expect no data destroyed',
];
const UNTOUCHED = ['expect 0 calls of /force=1|status.shutdown/', 'expect running web on pve2'];
const TOKEN: Home = { ...AUTOMATIC, world: { drills: true } };
const SHELL: Home = { ...TOKEN, more: `${AUTOMATIC.more}\nshell: { ssh: { user: root } }` };
const WITH_DB: Home = {
  ...TOKEN,
  world: {
    drills: true,
    containers: [{ vmid: 102, name: 'db', node: 'pve1', serves: ['tcp 10.0.0.102:5432'] }],
    backups: [101, 102].map((vmid) => ({ vmid, age: '4h' })),
  },
  more: `  db: { vmid: 102, nodes: [pve2], checks: [tcp: '10.0.0.102:5432'] }\n${AUTOMATIC.more}`,
};
const READ = '/SHELL read-archive/';
const WITHOUT_ARCHIVE = 'expect said /`proxwarden failback web --accept-loss changes:101`/';

for (const kind of KINDS)
  test(`a root shell verifies the archive by reading it, and a damaged one keeps the original (${kind})`, () =>
    playHome({ ...SHELL, kind }, [
      ...OUTAGE,
      'pve1 reads archives wrongly',
      FAILBACK,
      'expect exit 4',
      'expect said /is not verified .pve1 cannot read it to its end/',
      'expect 0 protected backups',
      ...UNTOUCHED,
      'pve1 reads archives rightly',
      FAILBACK,
      'expect said /read on pve1 without errors/',
      ...AT_HOME,
      'expect 0 calls of /vmid=999000101/',
    ]));

test('a test restore verifies the archive if the root shell is unreachable', () =>
  playHome(SHELL, [
    ...OUTAGE,
    `always ${READ} answers nothing`,
    FAILBACK,
    ...AT_HOME,
    'expect 1 calls of /vmid=999000101/',
  ]));

test('a read that stalls keeps the original, and its archive for the next attempt', () =>
  playHome(SHELL, [
    ...OUTAGE,
    `after ${READ}: mount of nas hangs on pve1`,
    FAILBACK,
    'expect said /its read has made no progress for 5 min/',
    ...UNTOUCHED,
    'mounts of pve1 respond',
    'wait 2m',
    `2 times ${READ} answers lost`,
    FAILBACK,
    ...AT_HOME,
    'expect 1 calls of /vzdump vmid=101 .*protected=1/',
    'expect 0 calls of /vmid=999000101/',
  ]));

test('an original whose backup fails is overwritten only after a command that names the loss', () =>
  playHome(SHELL, [
    ...OUTAGE,
    'always /POST .*vzdump vmid=101 .*protected=1/ answers 500 Input/output error',
    FAILBACK,
    WITHOUT_ARCHIVE,
    ...UNTOUCHED,
    'no faults',
    'run failback web --accept-loss changes:101',
    'expect said /overwriting CT 101 on pve1 without an archive/',
    ...AT_HOME,
    'expect 0 protected backups',
  ]));

test('giving up the changes gives up nothing else', () =>
  playHome(TOKEN, [
    'snapshot old of 101, 3h ago',
    ...OUTAGE,
    'run failback web --accept-loss changes:101',
    'expect exit 4',
    'expect said /`proxwarden failback web --accept-loss changes:101,snapshot:old`/',
    ...UNTOUCHED,
    'run failback web --accept-loss changes:101,snapshot:old',
    ...AT_HOME,
  ]));

test('the refusal for a full backup storage names the way without an archive', () =>
  playHome(TOKEN, [
    ...OUTAGE,
    'fill nas',
    'wait 1m',
    `${FAILBACK} --dry-run`,
    WITHOUT_ARCHIVE,
    ...UNTOUCHED,
  ]));

test('a guest that cannot have its vmid stays where it is, and the others return', () =>
  playHome(WITH_DB, [
    'snapshot old of 101, 5h ago',
    ...OUTAGE,
    'run failback --node pve1 --dry-run',
    'expect said /`proxwarden failback db --original-vmid`/',
    'run failback --node pve1 --original-vmid --dry-run',
    'run failback --node pve1 --plan PLAN',
    'expect exit 4',
    'expect said /`proxwarden failback web --accept-loss snapshot:old`.*`proxwarden failback web --keep-original`/',
    'expect vmid 102 on pve1',
    'expect running db on pve1',
    'expect 0 calls of /1000101.status.shutdown/',
    'run failback web --keep-original --dry-run',
    'run failback web --plan PLAN',
    'expect vmid 2000101 on pve1',
  ]));

test('the prompt proposes a new vmid only if no flag has chosen the original one', () =>
  playHome(TOKEN, [
    'snapshot old of 101, 5h ago',
    ...OUTAGE,
    'answer yes',
    'run failback web --original-vmid',
    'expect exit 4',
    'run failback web',
    'expect said /a new vmid instead of CT 101/',
    'expect vmid 2000101 on pve1',
  ]));

const STICK = 'host=1a86:7523';

for (const [what, value] of [
  ["the original's device", STICK],
  ['another device', 'host=10c4:ea60'],
] as const)
  test(`a copy to which its owner has added ${what} ${value === STICK ? 'returns with it' : 'keeps the original'}`, () =>
    playHome(
      {
        ...SHELL,
        kind: 'qemu',
        config: { usb0: STICK },
        failover: 'auto: true, restoreVia: auto, runWithout: [usb0]',
      },
      [
        ...OUTAGE,
        ({ lab }) => lab.editConfig(1_000_101, (text) => text.replace(/^usb0: .*$/m, `usb0: ${value}`)),
        'cron 2',
        FAILBACK,
        ...(value === STICK
          ? [...AT_HOME, 'expect not said /lacks? usb0/']
          : ['expect said /--accept-loss usb0/', ...UNTOUCHED]),
        async (stage) =>
          assert.ok(
            (await stage.run(stage.lab.admin('GET', '/nodes/pve1/qemu/101/config', []))).includes(STICK),
          ),
      ],
    ));

test('status names one command for all that an outage has left, which waits and spares the backups in use', () =>
  playHome(WITH_DB, [
    ...OUTAGE,
    'run status',
    'expect not said /to clean up/',
    'run failback --node pve1 --original-vmid --yes',
    'cron',
    'run status',
    'expect said /(web and db|db and web): old copies remain .CT 100010. on pve2 and CT 100010. on pve2.; .* wait .* run `proxwarden cleanup \\w+ \\w+ --backups`/',
    'run cleanup web db --backups --yes web,db',
    'expect exit 4',
    'expect copies web 2',
    'wait 169h',
    'back up 101 on nas',
    'back up 102 on nas',
    'cron',
    'run cleanup db --yes db',
    'run status',
    'expect said /no job prunes \\d backups? of deleted copies; .* run `proxwarden cleanup \\w+ \\w+ --backups`/',
    'run cleanup web db --backups --yes web,db',
    'expect exit 0',
    'expect copies web 1',
    'expect copies db 1',
    'expect 0 protected backups',
    ({ labs }) => assert.deepEqual(new Set(labs.backups().map(({ vmid }) => vmid)), new Set([101, 102])),
    'run status',
    'expect not said /to clean up/',
  ]));

test('after an automatic cleanup, status names the backups of the deleted copy', () =>
  playHome({ entry: "cleanup: 7d, checks: [http: 'http://10.0.0.101/']" }, [
    'cron',
    'run failover web --planned --yes',
    'cron',
    FAILBACK,
    'cron',
    'wait 169h',
    'back up 101 on nas',
    'cron 2',
    'expect copies web 1',
    'run status',
    'expect said /no job prunes \\d backups? of deleted copies; to clean up, run `proxwarden cleanup web --backups`/',
    'run cleanup web --backups --yes web',
    'run status',
    'expect not said /to clean up/',
  ]));
