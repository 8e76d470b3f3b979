/** While one node still runs the previous release, no alert repeats, is lost, or gets a false all-clear. */

import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { nightAround } from '../../../lib/decide/backups/nightly.ts';
import { BackupFailure } from '../../../lib/lab/storage/vzdump-write.ts';
import { buildPreviousRelease, PREVIOUS, runReleaseOn } from '../../support/harness/previous-release.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { SHOW } from '../../support/switches.ts';
import { archiveHome, ct } from '../cli/archive-home.ts';
import { clusterOf, PHONE } from './cluster.ts';

const previous = await buildPreviousRelease();
const skip = previous === null && `this clone lacks commit ${PREVIOUS.commit}; run \`git fetch --unshallow\``;

/** The titles that the phone has received since the last call. */
function titles({ ntfy }: Stage): string[] {
  const received = ntfy.received.splice(0);
  if (SHOW) console.log(received);
  return received.map(({ title }) => title);
}

const noRoute = (): Promise<never> => Promise.reject(new Error('no route to the internet'));

async function mixedCluster(t: TestContext, older: string, size = 2, failover = '') {
  const play = await clusterOf(t, size, { to: PHONE.replace('true', 'false'), failover });
  runReleaseOn(play.stage, older, previous ?? assert.fail());
  await play(2);
  assert.equal(play.stage.machines.state(older).releases?.[older]?.version, PREVIOUS.version);
  titles(play.stage);
  return { play, news: () => titles(play.stage) };
}

// pve1 polls first, and runs the guest that fails.
for (const older of ['pve1', 'pve2'])
  describe(`with ${PREVIOUS.version} on ${older}`, { skip }, () => {
    test('a failed backup is reported once, and its end', async (t) => {
      const home = await archiveHome(t, { containers: [ct(101, 'web', 'pve1', 1)] });
      const { clock, lab } = home.stage;
      await home.init();
      runReleaseOn(home.stage, older, previous ?? assert.fail());
      const polls = (count: number) => home.steps(`cron on pve1 pve2, ${count} times`, 'join', 'join');
      const writing = () => Promise.reject(new BackupFailure("command 'tar' failed: exit code 2"));
      lab.storages.backupFaults.set(101, { writing });
      await clock.advanceTo(nightAround(clock.now()).until);
      titles(home.stage);
      await polls(3);
      await home.steps('wait 1h');
      await polls(5);
      assert.deepEqual(titles(home.stage), ['web gets no backups']);
      lab.storages.backupFaults.clear();
      await home.run('backup web');
      await polls(3);
      assert.deepEqual(titles(home.stage), ['Resolved: the backup of web needs no action']);
    });

    for (const [response, title] of [
      ['refused', 'web is down'],
      ['denied', 'a check of web is denied access'],
    ])
      test(`a service whose check is ${response} is reported once, and its recovery`, async (t) => {
        const { play, news } = await mixedCluster(t, older);
        await play(`at 10.0.0.101:80 ${response}`, 8);
        assert.deepEqual(news(), [title]);
        await play('at 10.0.0.101:80 lab', 5);
        assert.deepEqual(news(), ['Resolved: web is up']);
      });

    test('a slow guest keeps running, and its alert arrives once and as present, although it is late', async (t) => {
      const { play, news } = await mixedCluster(t, older, 2, ', auto: true');
      await play('ntfy answers 503', 'web responds in 6s', 6, 'ntfy answers 200', 12);
      assert.deepEqual(news(), ['web is slow']);
      await play('web responds as usual', 3, 'expect 0 calls of /^POST/');
      assert.deepEqual(news(), []);
    });

    test('an alert arrives although that node cannot deliver it', async (t) => {
      const { play, news } = await mixedCluster(t, older);
      const { program } = play.stage;
      play.stage.program = (start) =>
        program(
          start.runner.node === older
            ? { ...start, runtime: { ...start.runtime, httpDispatcher: noRoute } }
            : start,
        );
      // Three polls raise it. If that node is the first at each retry, the other takes over four minutes later.
      await play('at 10.0.0.101:80 refused', 3 + 4);
      assert.deepEqual(news(), ['web is down']);
    });

    test('a node failure is reported once, and the return of the node', async (t) => {
      const { play, news } = await mixedCluster(t, older, 3);
      await play('kill pve1', 8);
      assert.deepEqual(news(), ['pve1 is down, with its guest web']);
      await play('revive pve1', 6);
      assert.deepEqual(news(), ['Resolved: web is up']);
    });
  });

for (const [first, second, wait] of [
  ['pve1', 'pve2', '35s'],
  ['pve2', 'pve1', '10s'],
])
  test(
    `the timeouts that the previous release counts do not add up, if ${second} polls ${wait} later`,
    { skip },
    async (t) => {
      const { play, news } = await mixedCluster(t, 'pve2', 2, ', auto: true');
      await play('web responds in 6s');
      for (let minute = 0; minute < 8; minute += 1)
        await play(`cron on ${first}`, `wait ${wait}`, `as ${second}`, 'run check-and-failover');
      assert.deepEqual(news(), ['web is slow']);
      assert.ok((play.stage.machines.state('pve1').containers['web']?.outages?.length ?? 0) <= 1);
      await play('expect 0 calls of /^POST/');
    },
  );
