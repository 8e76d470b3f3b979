/** A node is fenced while the others are slow. A late response must neither cost a failover nor blame the plug. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { openOperations } from '../../../lib/state/operations.ts';
import { genuineStage, type Setup } from '../../bench/genuine.ts';
import { SERVICE_FLAGS } from '../../bench/measure.ts';
import { here } from '../../support/harness/programs.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';

const STANDBY = '{ node: pve3 }';

async function play(stage: Stage, ...steps: string[]) {
  for (const step of steps) await carryOut(stage, step);
}

async function healthy(t: TestContext, setup: Partial<Setup>) {
  const stage = genuineStage({ sizeMiB: 256, ...setup });
  t.after(() => stage.close());
  if (setup.standby !== undefined) await play(stage, 'run standby refresh', 'expect exit 0');
  await play(stage, 'cron', 'join');
  return stage;
}

function failovers(stage: Stage) {
  const { operations } = openOperations(stage.stateOf('a'), { clock: stage.clock }).list();
  return operations.filter(({ kind }) => kind === 'failover');
}

function assertMovedAtFirstTry(stage: Stage, guests: number) {
  stage.check();
  const all = failovers(stage);
  const failed = all.flatMap(({ steps }) => steps.filter(({ status }) => status === 'failed'));
  assert.deepEqual(
    failed.map(({ name, note }) => `${name}: ${note}`),
    [],
  );
  assert.deepEqual(
    all.map(({ status }) => status),
    Array(guests).fill('done'),
  );
  assert.equal(stage.labs.running().length, guests);
}

/** Each API then handles its requests in order, including those that the client has abandoned. */
function limitThroughput({ labs, clock }: Stage, perSecond: number) {
  for (const node of ['pve2', 'pve3']) {
    let freeAt = 0;
    labs.traps.push({
      pattern: new RegExp(`@${node}$`),
      times: null,
      when: 'before',
      spring() {
        freeAt = Math.max(freeAt, clock.now()) + 1000 / perSecond;
        return freeAt - clock.now();
      },
    });
  }
}

for (const [mode, steps] of Object.entries({
  automatic: ['cron 3'],
  detached: [`cron 3 ${SERVICE_FLAGS}`],
  confirmed: ['cron 3', 'run failover --node pve1 --confirm-off pve1', 'expect exit 0'],
}))
  test(`many standbys do not overload the API (${mode})`, async (t) => {
    const guests = 20;
    const stage = await healthy(t, { guests, standby: STANDBY, isManual: mode === 'confirmed' });
    stage.program = here;
    limitThroughput(stage, 20);
    await play(stage, 'kill pve1', ...steps, 'join');
    assertMovedAtFirstTry(stage, guests);
    const moved = failovers(stage);
    const firstUp = Math.min(
      ...moved.map((op) => op.steps.find(({ name }) => name === 'verify')?.endedAt ?? NaN),
    );
    assert.ok(
      moved.some(({ createdAt }) => createdAt > firstUp),
      'the first guest does not wait for the last',
    );
  });

test('a failover whose reads outlast the fence of another does not switch the plug again', async (t) => {
  const stage = await healthy(t, { guests: 2 });
  const serve = t.mock.method(stage.lab, 'serve');
  let isDelayed = false;
  stage.labs.traps.push({
    pattern: /^GET .nodes.pve2.netstat/,
    times: null,
    when: 'before',
    spring() {
      if (isDelayed || !failovers(stage).some(({ steps }) => steps.at(-1)?.name === 'fence home/pve1'))
        return undefined;
      isDelayed = true;
      return 2_500;
    },
  });
  await play(stage, 'kill pve1', 'cron 3');
  assert.ok(isDelayed);
  assertMovedAtFirstTry(stage, 2);
  assert.equal(serve.mock.calls.filter((call) => call.arguments[1].path.endsWith('turn=off')).length, 1);
});

test('a later run leaves queued standbys to the background process', async (t) => {
  const stage = await healthy(t, { guests: 7, standby: STANDBY });
  stage.program = here;
  await play(stage, 'kill pve1', 'cron 2', 'cron --detach', 'run decide');
  assert.match(stage.finish(), /wait.*6 other standbys are being prepared/);
  await play(stage, 'join');
  assertMovedAtFirstTry(stage, 7);
});

/** Fails pve1, and loses the matching reads for 15 s once the guest's failover has reached `step`. */
async function failWithLostReads(stage: Stage, pattern: RegExp, guest: string, step: string) {
  let since: number | undefined;
  stage.labs.traps.push({
    pattern,
    times: null,
    when: 'before',
    spring() {
      const op = failovers(stage).find(({ container }) => container === guest);
      if (op?.steps.at(-1)?.name === step) since ??= stage.clock.now();
      return since !== undefined && stage.clock.now() - since < 15_000 ? 'lost' : undefined;
    },
  });
  await play(stage, 'kill pve1', 'cron 3', 'join');
  assert.notEqual(since, undefined);
}

for (const [source, setup] of Object.entries({ restore: {}, standby: { standby: STANDBY } }))
  for (const step of ['prove', 'start'])
    for (const node of ['pve2', 'pve3'])
      test(`${node} misses its reads in the step ${step} of a ${source}`, async (t) => {
        const stage = await healthy(t, setup);
        await failWithLostReads(stage, new RegExp(`^GET /nodes/${node}/`), 'web', step);
        assertMovedAtFirstTry(stage, 1);
      });

test('a recovered guest whose copy cannot be read is no sign of life of the failed node', async (t) => {
  const stage = await healthy(t, { guests: 2, sizeMiB: 8192, usedMiB: [256, 8000] });
  await failWithLostReads(stage, /^GET .nodes.pve2.netstat/, 'web-2', 'start');
  assertMovedAtFirstTry(stage, 2);
});
