/** The first backup of a copy fails, in a home with one backup storage. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, KINDS, playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const FAILED_OVER = ['kill pve1', 'cron 4', 'expect running web on pve2'];
const FAILING = ['cron', 'each dump of 101 fails with job errors', ...FAILED_OVER];
const dumps = (count: number): string => `expect ${count} calls of /POST .nodes.pve2.vzdump/`;
const polls = (count: number, gap: string): string[] =>
  Array.from({ length: count }, () => [`wait ${gap}`, 'cron', 'join']).flat();

function hasBackups(count: number): StoryStep {
  return (stage) => {
    assert.equal(stage.lab.storages.archives.filter(({ vmid }) => vmid === 1_000_101).length, count);
    assert.equal(stage.state().containers['web']?.owedBackup === undefined, count > 0);
  };
}

for (const kind of KINDS)
  test(`${kind}: it is repeated once the cause has ended, and only until one exists`, () =>
    playHome({ ...AUTOMATIC, kind }, [
      ...FAILING,
      ...polls(2, '1m'),
      hasBackups(0),
      'tasks well',
      ...polls(12, '5m'),
      hasBackups(1),
    ]));

test('it is made when the storage returns', () =>
  playHome(AUTOMATIC, [
    'cron',
    'after /POST .*1000101.status.start/: unmount nas',
    ...FAILED_OVER,
    ...polls(6, '20m'),
    hasBackups(0),
    'mount nas',
    ...polls(4, '5m'),
    hasBackups(1),
  ]));

test("a job's backup settles it", () =>
  playHome(AUTOMATIC, [
    ...FAILING,
    ...polls(2, '1m'),
    'tasks well',
    'back up 1000101 on nas',
    ...polls(6, '5m'),
    hasBackups(1),
  ]));

const LOCAL = { id: 'local', content: ['rootdir', 'images'] };
const PBS = { id: 'nas', type: 'pbs', content: ['backup'], shared: true };

for (const [what, damage] of [
  ['an unfinished backup', { unfinished: true }],
  ['one that has failed its verification', { verification: 'failed' }],
] as const)
  test(`${what} does not settle it`, () =>
    playHome({ ...AUTOMATIC, world: { storages: [LOCAL, PBS] } }, [
      ...FAILING,
      ...polls(2, '1m'),
      'tasks well',
      'back up 1000101 on nas',
      ({ lab }) =>
        void Object.assign(lab.storages.archives.find(({ vmid }) => vmid === 1_000_101) ?? {}, damage),
      ...polls(6, '5m'),
      hasBackups(2),
    ]));

test('a lasting cause costs few attempts, and no message for each', () =>
  playHome(AUTOMATIC, [
    ...FAILING,
    ({ mails }) => void mails.splice(0),
    ...polls(48, '29m'),
    dumps(8),
    ({ mails }) => assert.ok(mails.length <= 2, mails.map(({ subject }) => subject).join('\n')),
  ]));

test('a first backup that succeeds is not repeated', () =>
  playHome(AUTOMATIC, ['cron', ...FAILED_OVER, ...polls(4, '10m'), dumps(1), hasBackups(1)]));
