/** A failover that ends before its copy serves runs its final steps once, when the copy first passes its checks. */

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { KINDS, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

function play(home: Home, steps: readonly StoryStep[]): Promise<void> {
  const more = 'nodes: $plugs\nhooks: { after: [hooks/after.sh] }';
  return playHome({ failover: 'auto: true, maxAttempts: 1', more, ...home }, [
    ({ folder }) => {
      mkdirSync(join(folder, 'inventory/hooks'));
      writeFileSync(join(folder, 'inventory/hooks/after.sh'), '#!/bin/sh\n', { mode: 0o755 });
    },
    'cron',
    ...steps,
  ]);
}

/** Asserts how often the hook has run, and how often the copy was backed up. */
function finished(times: number): StoryStep[] {
  return [
    ({ hooksRun }) => assert.equal(hooksRun.length, times),
    `expect ${times} calls of /POST .*vzdump.*vmid=1000101/`,
  ];
}

const LATE = ['break web on pve2', 'kill pve1', 'cron 5', 'expect error of web', ...finished(0)];
const SERVES = ['fix web', 'cron', 'join', ...finished(1)];
const STAYS_FINISHED = ['cron 3', 'wait 20m', 'cron', 'join', ...finished(1)];
const NO_START = ['each start of 101 fails with no device', 'kill pve1', 'cron 4', 'tasks well'];

for (const kind of KINDS)
  test(`a late service gets its hook, its backup and a report of its data loss (${kind})`, () =>
    play({ kind }, [
      ...LATE,
      ...SERVES,
      ...STAYS_FINISHED,
      String.raw`expect 1 mails of /changes since .* \(4 h.*\) are missing/`,
      'expect onboot 1000101 on',
    ]));

test('the final steps outlast an acknowledgment, and a restart that does not help', () =>
  play({}, [
    ...LATE,
    'run ack web',
    'cron 5',
    'expect 2 calls of /1000101.status.start/',
    'expect running web on pve2',
    ...finished(0),
    ...SERVES,
    ...STAYS_FINISHED,
  ]));

test('a pause postpones the final steps', () =>
  play({}, [
    ...LATE,
    'run pause',
    'fix web',
    'cron 2',
    ...finished(0),
    'run unpause',
    'cron',
    'join',
    ...finished(1),
  ]));

test("the final steps wait until the copy's node responds", () =>
  play({}, [
    ...LATE,
    'hang pve2',
    'fix web',
    'cron 2',
    ...finished(0),
    'unhang pve2',
    'cron 2',
    'join',
    ...finished(1),
  ]));

test('a hook that fails is reported, and is not repeated', () =>
  play({}, [
    ...LATE,
    'hook after.sh exits 1',
    ...SERVES,
    ...STAYS_FINISHED,
    'expect 1 mails of /exited with code 1/',
  ]));

test('a copy that starts late gets its final steps once', () =>
  play({}, [...NO_START, 'cron 3', 'join', 'expect answers web', ...finished(1), ...STAYS_FINISHED]));

test('a copy that starts late gets its final steps only when its service works', () =>
  play({}, [
    'break web on pve2',
    ...NO_START,
    'cron 3',
    'expect running web on pve2',
    ...finished(0),
    ...SERVES,
  ]));

test('a copy that its owner starts after a manual failover gets its final steps', () =>
  play({ failover: 'maxAttempts: 1' }, [
    'each start of 101 fails with no device',
    'kill pve1',
    'cron 3',
    'run failover web --confirm-off pve1 --yes',
    'tasks well',
    'start 1000101 by hand',
    'cron 2',
    'join',
    ...finished(1),
  ]));

test('an original that recovers after a rolled-back move gets no final steps', () =>
  play({}, [
    'break web',
    'cron 8',
    'expect copies web 2',
    'fix web',
    'cron 3',
    'expect running web on pve1',
    ...finished(0),
  ]));

function copyFolder(from: string, to: string): StoryStep {
  return (stage) => cpSync(join(stage.stateOf('a'), from), join(stage.stateOf('a'), to), { recursive: true });
}

const RESTORES = 'after /POST .nodes.pve2.lxc /: runner dies';
const STARTS = 'after /POST .nodes.pve2.lxc.1000101.status.start/: runner dies';
const SAVE_JOURNAL = ['expect exit killed', copyFolder('operations', '../saved')];
/** The state has the current copy, and the journal has lost its end, as after a power cut. */
const LOSE_JOURNAL = ['expect exit killed', 'run check --count', copyFolder('../saved', 'operations')];

test('a failover whose journal has lost the start of its second copy is completed for that copy', () =>
  play({ failover: 'auto: true' }, [
    'break web on pve2',
    RESTORES,
    'kill pve1',
    'cron 3',
    ...SAVE_JOURNAL,
    'after /POST .nodes.pve3.lxc.2000101.status.start/: runner dies',
    'cron',
    ...LOSE_JOURNAL,
    'cron',
    'expect said /its journal has lost the start of CT 2000101/',
    'expect said /after.sh after: pve1.101 → pve3.2000101/',
    'cron 4',
    'join',
    ({ hooksRun }) => assert.equal(hooksRun.length, 1),
    'expect running web on pve3',
    'expect 1 mails of /web is up again, on pve3/',
  ]));

/** As if the lost part of the journal had replaced its backup with the one that was restored. */
const CHOOSE_OTHER_BACKUP: StoryStep = (stage) => {
  const folder = join(stage.stateOf('a'), 'operations');
  for (const name of readdirSync(folder).filter((each) => each.endsWith('.json'))) {
    const text = readFileSync(join(folder, name), 'utf8');
    writeFileSync(join(folder, name), text.replaceAll(/(vzdump-lxc-101-[\d_]+-)08/g, '$111'));
  }
};

test('the all-clear names the restored backup, and not the time of another one in the journal', () =>
  play({}, [
    RESTORES,
    'kill pve1',
    'cron 3',
    ...SAVE_JOURNAL,
    STARTS,
    'cron',
    ...LOSE_JOURNAL,
    CHOOSE_OTHER_BACKUP,
    'cron 4',
    'join',
    'expect 1 mails of /changes since the backup nas:.*-08_00_00.* are missing/',
    'expect 0 mails of /changes since 08:00/',
  ]));

for (const [step, dies] of Object.entries({ restore: RESTORES, start: STARTS }))
  test(`a move whose journal has lost all after its ${step}, and so its rollback, runs no hook`, () =>
    play({}, [
      'break web on pve2',
      dies,
      'run failover web --planned --yes',
      ...SAVE_JOURNAL,
      'after /POST .nodes.pve1.lxc.101.status.start/: runner dies',
      'cron',
      'join',
      ...LOSE_JOURNAL,
      'cron',
      'expect said /its journal has lost the start of CT 101/',
      'cron 5',
      'crash 101',
      'cron 5',
      'expect running web on pve1',
      ({ hooksRun }) => assert.deepEqual(hooksRun, []),
    ]));

test('a failover is resumed after the start of its second copy was withdrawn', () =>
  play({ failover: 'auto: true' }, [
    'break web on pve2',
    STARTS,
    'kill pve1',
    'cron 3',
    'run check --count',
    'expect recorded web as 1000101 on pve2',
    '1 times /PUT .nodes.pve3.lxc.2000101.config/ answers 403 no',
    'after /DELETE .nodes.pve3.lxc.2000101/: runner dies',
    'cron',
    'expect exit killed',
    'cron',
    'expect said /resumed/',
    'expect not said /journal has lost/',
  ]));

test('the hook names the node of the copy that serves, although a later attempt has failed elsewhere', () =>
  play({ failover: 'auto: true' }, [
    'break web on pve2',
    'each restore of 101 on pve3 fails with no device',
    'kill pve1',
    'cron 4',
    'fix web',
    'start 1000101 by hand',
    'cron',
    'expect said /after.sh after: pve1.101 → pve2.1000101/',
  ]));
