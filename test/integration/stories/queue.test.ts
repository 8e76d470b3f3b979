/** A node with more guests than restore slots fails, and the service runs with `--detach`. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Operation } from '../../../lib/model/operation.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { genuineStage, inventoryOf, type Setup } from '../../bench/genuine.ts';
import { SERVICE_FLAGS } from '../../bench/measure.ts';
import { here } from '../../support/harness/programs.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';

const GUESTS = 7;
const SETUP: Setup = { sizeMiB: 2048, guests: GUESTS };
/** Two restores run at a time, and two failovers are prepared meanwhile. */
const FIRST = 4;

async function play(stage: Stage, ...steps: string[]): Promise<void> {
  for (const step of steps) await carryOut(stage, step);
}

/** A stage whose next run finds the failovers due. */
async function afterPowerCut(t: TestContext, setup = SETUP): Promise<Stage> {
  const stage = genuineStage(setup);
  t.after(() => stage.close());
  stage.program = here;
  await play(stage, 'cron', 'kill pve1', 'cron 2');
  return stage;
}

function failovers(stage: Stage): Operation[] {
  const { operations } = openOperations(stage.stateOf('a'), { clock: stage.clock }).list();
  return operations.filter(({ kind }) => kind === 'failover');
}

async function assertEachMovedOnce(stage: Stage, { processes }: { processes: number }): Promise<void> {
  await play(stage, 'join', `expect ${GUESTS} calls of /POST .nodes.pve[23].lxc vmid/`);
  const all = failovers(stage);
  assert.deepEqual(
    all.map(({ status }) => status),
    Array<string>(GUESTS).fill('done'),
  );
  assert.equal(stage.labs.running().length, GUESTS);
  assert.equal(new Set(all.map(({ lease }) => lease.pid)).size, processes);
}

/** Each restore ends at most a few seconds more than its 24 s after the one whose slot it takes. */
function assertSlotsFull({ lab }: Stage): void {
  const ends = lab.events.filter(({ text }) => text.includes(' restored from ')).map(({ at }) => at);
  const gaps = ends.slice(2).map((at, n) => at - (ends[n] ?? 0));
  assert.ok(Math.max(...gaps) < 28_000, gaps.join(', '));
}

test('one background process keeps the restore slots full while the runs continue', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron 2 --detach');
  await assertEachMovedOnce(stage, { processes: 1 });
  assertSlotsFull(stage);
});

test('a failover that is confirmed on the phone keeps the slots full', async (t) => {
  const stage = await afterPowerCut(t, { ...SETUP, isManual: true });
  await play(
    stage,
    'cron 2 --detach',
    'press /Review/',
    'cron --detach',
    'join',
    'press /cord/',
    'cron 2 --detach',
  );
  await assertEachMovedOnce(stage, { processes: 1 });
  assertSlotsFull(stage);
});

test('after the process is killed, one run resumes its operations and its queue', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron --detach', 'wait 15s', 'systemd ends what is left', 'cron --detach');
  await assertEachMovedOnce(stage, { processes: 1 });
});

test('the next run leaves the operations to a process that is slow to start', async (t) => {
  const stage = await afterPowerCut(t, { ...SETUP, guests: 1 });
  let workers = 0;
  stage.program = async (start) => {
    if (start.argv.includes('--worker')) {
      workers += 1;
      await stage.clock.sleep(5_000);
    }
    return here(start);
  };
  await play(stage, 'cron --detach', 'run check-and-failover --detach', 'join', 'expect answers web');
  assert.equal(workers, 1);
});

test('a queued guest that an operator fails over is not moved again', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron --detach', 'wait 15s', 'run failover web-7 --yes');
  await assertEachMovedOnce(stage, { processes: 2 });
});

test('later failovers do not read a recovered copy at every step', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron --detach', 'wait 75s');
  const [first] = failovers(stage).toSorted((a, b) => (a.endedAt ?? Infinity) - (b.endedAt ?? Infinity));
  const takeReads = (): number =>
    stage.labs.reads.splice(0).filter((read) => read.includes(`/${first?.data.live?.vmid}/config`)).length;
  assert.ok(takeReads() > 0);
  await assertEachMovedOnce(stage, { processes: 1 });
  assert.ok(takeReads() <= 1);
});

test('a pause ends the queue', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron --detach', 'wait 15s', 'run pause', 'join');
  assert.deepEqual(
    failovers(stage)
      .map(({ status }) => status)
      .toSorted(),
    ['cancelled', 'cancelled', 'done', 'done'],
  );
});

test('queued guests stay on their node when it returns', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron --detach', 'wait 12s', 'plug pve1 on', 'join', 'expect running web-7 on pve1');
  assert.ok(failovers(stage).every(({ container }) => container !== 'web-7'));
});

test('a changed inventory leaves the queue to the next run', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron --detach', 'wait 15s');
  stage.inventory(inventoryOf(SETUP).replace('auto: true', 'auto: false'));
  await play(stage, 'join');
  assert.equal(failovers(stage).length, FIRST);
});

test('the process resumes an operation that had to stop, because no run can', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'cron --detach', 'wait 15s');
  await play(stage, `disk full for ${failovers(stage)[0]?.id}.json`, 'wait 20s', 'disk well');
  await assertEachMovedOnce(stage, { processes: 1 });
});

test('a misreporting plug of another node does not delay the fence', async (t) => {
  const stage = await afterPowerCut(t, { ...SETUP, guests: 1 });
  await play(stage, 'plug pve3 bypassed', 'cron --detach', 'expect said /not trusted/', 'join');
  const fenced = stage.lab.events.find(({ text }) => text === 'plug of pve1: switched off');
  assert.ok((fenced?.at ?? Infinity) - (failovers(stage)[0]?.createdAt ?? 0) < 8_000);
});

test('a poll that is killed while it protects the backups of several guests leaves none protected', async (t) => {
  const stage = genuineStage({ ...SETUP, guests: 3 });
  t.after(() => stage.close());
  stage.program = here;
  await play(stage, 'cron', 'kill pve1', 'after /PUT .*lxc-102-/: runner dies', 'cron', 'expect exit killed');
  const entries = (): unknown[] =>
    Object.values(stage.state().containers).flatMap(({ kept = [] }) => kept.map(({ pending }) => pending));
  assert.deepEqual(entries(), [true, true, true]);
  await play(
    stage,
    'expect 2 backups kept',
    'revive pve1',
    'cron 3',
    'expect 0 backups kept',
    'expect 0 protected backups',
  );
  assert.deepEqual(entries(), []);
});

/** Plays one minute of the service, with `steps` at 25 s. Returns the seconds of its full polls. */
async function fullPollsOfNextMinute(stage: Stage, steps: string[]): Promise<number[]> {
  const before = stage.clock.now();
  const minute = Math.ceil(before / 60_000) * 60_000;
  for (const step of steps) await play(stage, `in ${Math.round((minute - before) / 1000) + 25}s: ${step}`);
  // The service may run on, and the state keeps only its last polls.
  const polls = stage.clock.sleep(minute + 59_999 - before).then(() => stage.state().recentRuns);
  await play(stage, `cron ${SERVICE_FLAGS}`);
  return (await stage.clock.run(polls)).flatMap((at) =>
    at < minute ? [] : [Math.floor((at - minute) / 1000)],
  );
}

/** Guests are queued. The first two copies respond at 4 s, and `web-8` runs on another node. */
async function fullPollsBesideQueue(t: TestContext, steps: string[] = []): Promise<number[]> {
  const stage = await afterPowerCut(t, { ...SETUP, sizeMiB: 4096, others: 1 });
  await play(stage, 'cron --detach');
  return fullPollsOfNextMinute(stage, steps);
}

test('the service makes one full poll a minute while the queue moves', async (t) => {
  assert.deepEqual(await fullPollsBesideQueue(t), [0]);
});

for (const [what, ...steps] of [
  ['a guest on another node fails', 'break web-8'],
  ['a guest that has just recovered fails', 'break web', 'break web-2', 'break web-3', 'break web-5'],
  ['the failed node returns', 'plug pve1 on'],
  ['the API of another node hangs', 'hang pve2'],
  ['the background process is killed', 'systemd ends what is left'],
])
  test(`the next poll is a full one if ${what} while guests are queued`, async (t) => {
    const [, second = Infinity] = await fullPollsBesideQueue(t, steps);
    assert.ok(second >= 30 && second < 40, String(second));
  });

test('a full poll follows when a failover in the queue is cancelled', async (t) => {
  const polls = await fullPollsBesideQueue(t, ['run maintenance web-6 --for 1h &']);
  // The failover notices the maintenance when its slot becomes free.
  assert.deepEqual(polls, [0, 50]);
});

/** The only guest of the failed node has recovered, and `web-2` runs on another node. */
async function fullPollsAfterRecovery(t: TestContext, steps: string[] = []): Promise<number[]> {
  const stage = await afterPowerCut(t, { ...SETUP, guests: 1, others: 1 });
  await play(stage, 'cron 4', 'expect answers web');
  return fullPollsOfNextMinute(stage, steps);
}

test('the service makes one full poll a minute while a node whose guests have recovered stays off', async (t) => {
  assert.deepEqual(await fullPollsAfterRecovery(t), [0]);
});

for (const [what, step] of [
  ['a guest on another node fails', 'break web-2'],
  ['the recovered guest fails', 'break web'],
  ['the failed node returns', 'plug pve1 on'],
  ['the API of another node hangs', 'hang pve2'],
  ['another node fails', 'kill pve2'],
] as const)
  test(`the next poll is a full one if ${what} after a recovery`, async (t) => {
    const [, second = Infinity] = await fullPollsAfterRecovery(t, [step]);
    assert.ok(second >= 30 && second < 40, String(second));
  });

const NODE_REQUEST = 'run failover --node pve1 --yes';

for (const [what, guests, steps] of [
  ['its only guest', 1, ['cron --detach', NODE_REQUEST]],
  ['some of the guests', GUESTS, ['cron --detach', NODE_REQUEST]],
  ['the named guests', 2, ['cron --detach', 'run failover web web-2 --yes']],
  ['guests that wait in both queues', GUESTS, ['cron --detach', 'wait 20s', NODE_REQUEST]],
] as const)
  test(`a requested recovery succeeds if the service has taken ${what}`, async (t) => {
    const stage = await afterPowerCut(t, { ...SETUP, guests });
    await play(stage, ...steps, 'expect exit 0');
    // A terminal gets only the first, and a pipe the second.
    for (const stream of ['err', 'out'])
      await play(stage, `expect said /${stream} +web was failed over to pve. by another run/`);
    assert.deepEqual(
      failovers(stage).map(({ status }) => status),
      Array<string>(guests).fill('done'),
    );
  });

for (const [what, steps, request] of [
  ['is cancelled', ['after /POST .nodes.pve[23].lxc vmid/: plug pve1 on'], NODE_REQUEST],
  ['loses its process', ['after /POST .nodes.pve[23].lxc vmid/: systemd ends what is left'], NODE_REQUEST],
  ['may have another target', [], `${NODE_REQUEST} --to pve3`],
] as const)
  test(`a requested recovery does not succeed if the service's failover ${what}`, async (t) => {
    const stage = await afterPowerCut(t, { ...SETUP, guests: 1 });
    const from = stage.clock.now();
    await play(stage, ...steps, 'cron --detach', request, 'expect said /web was not moved/');
    assert.ok(stage.clock.now() - from < 5 * 60_000);
  });

test('a requested recovery succeeds if the service has repeated one of its failovers meanwhile', async (t) => {
  const stage = await afterPowerCut(t);
  await play(stage, 'in 20s: run maintenance web-3 --for 20s', `in 45s: cron ${SERVICE_FLAGS}`, NODE_REQUEST);
  await play(stage, 'expect exit 0', 'expect not said /not moved/');
  assert.deepEqual(
    failovers(stage).flatMap(({ container, status }) => (container === 'web-3' ? status : [])),
    ['cancelled', 'done'],
  );
});

test("a requested recovery reports the later failure if the service's repetition fails too", async (t) => {
  const stage = await afterPowerCut(t);
  await play(
    stage,
    'in 20s: run maintenance web-3 --for 20s',
    `in 45s: cron ${SERVICE_FLAGS}`,
    'after /POST .nodes.pve[23].lxc vmid=1000107/: always /POST .nodes.pve[23].lxc vmid=1000103/ answers 500',
    NODE_REQUEST,
    'expect said /web-3 was not moved: another run has not completed .*: restore of CT 1000103/',
    'expect said /run `proxwarden history web-3`/',
    'expect exit 4',
  );
});
