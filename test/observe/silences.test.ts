import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/lab/virtual-clock.ts';
import { createTimeoutCache } from '../../lib/observe/timeout-cache.ts';

/** An API that answers within 5 ms, or is silent for three seconds. */
function open() {
  const clock = new VirtualClock();
  const silences = createTimeoutCache(clock, undefined);
  const node = { dead: true, asked: 0 };
  const ask = async (signal: AbortSignal): Promise<boolean> => {
    node.asked += 1;
    const { dead } = node;
    await clock.sleep(dead ? 3_000 : 5, signal);
    return !dead;
  };
  const hear = async (recalled?: boolean) => {
    const from = clock.now();
    const answer = await clock.run(silences.apis.ask('home/pve1', ask, recalled));
    const at = silences.apis.askedAt('home/pve1') ?? clock.now();
    return { answer, tookMs: clock.now() - from, ageMs: clock.now() - at };
  };
  return { clock, silences, node, hear };
}

test('what is silent gets its full time once; while it is asked all along only a moment is waited for', async () => {
  const { clock, silences, node, hear } = open();
  assert.deepEqual(await hear(), { answer: false, tookMs: 3_000, ageMs: 3_000 });
  let over = (): void => undefined;
  const work = silences.during(() => new Promise<void>((resolve) => (over = resolve)));
  await clock.advance(300);
  assert.deepEqual(await hear(), { answer: false, tookMs: 200, ageMs: 3_500 });
  // However long the work takes, the silence is never older than this.
  for (let n = 0; n < 20; n += 1) {
    await clock.advance(1_700);
    const { answer, tookMs, ageMs } = await hear();
    assert.deepEqual([answer, tookMs], [false, 200]);
    assert.ok(ageMs <= 6_700, `${ageMs} ms old`);
  }
  over();
  await clock.run(work);
  const { asked } = node;
  await clock.advance(60_000);
  assert.equal(node.asked, asked, 'nobody needs it any more, and it is asked all the same');
});

test('a silence of some seconds ago counts for nothing', async () => {
  const { clock, hear } = open();
  await hear();
  await clock.advance(3_600);
  assert.deepEqual(await hear(), { answer: false, tookMs: 3_000, ageMs: 3_000 });
});

test('a node that comes back is heard by the next look, and by one that only waits for a moment', async () => {
  const { clock, node, hear } = open();
  await hear();
  node.dead = false;
  await clock.advance(10);
  assert.deepEqual(await hear(), { answer: true, tookMs: 5, ageMs: 0 });
  node.dead = true;
  assert.equal((await hear()).tookMs, 3_000, 'it has answered since: its silence is a new one');
});

test('a look that only informs takes for silent what was so in the last run, unless it answers at once', async () => {
  const { node, clock, hear } = open();
  const still = await hear(false);
  assert.equal(still.answer, false);
  assert.ok(still.tookMs <= 250, `${still.tookMs} ms`);
  // The next look, which an action depends on, waits for the rest of the same question.
  const full = await hear();
  assert.deepEqual([full.answer, full.tookMs + still.tookMs], [false, 3_000]);
  await clock.advance(60_000);
  node.dead = false;
  assert.deepEqual(await hear(false), { answer: true, tookMs: 5, ageMs: 0 });
});

test('an answer to a question of before is not taken for one of now', async () => {
  const { clock, silences, hear } = open();
  const answers = [true, false];
  const ask = async (): Promise<boolean> => {
    const answer = answers.shift() ?? false;
    await clock.sleep(1_000);
    return answer;
  };
  const first = silences.apis.ask('home/pve2', ask);
  await clock.advance(500);
  // The node has been stopped since, so its state at the first question says nothing.
  const second = await clock.run(silences.apis.ask('home/pve2', ask));
  assert.deepEqual([await first, second], [true, false]);
  assert.equal((await hear()).answer, false);
});

test('a sign of life is not missed, however long the answer takes', async () => {
  const { clock, silences } = open();
  const ask = async (signal: AbortSignal, alive: () => void): Promise<boolean> => {
    const { dead } = door;
    if (!dead) alive();
    await clock.sleep(dead ? 3_000 : 1_500, signal);
    return !dead;
  };
  const door = { dead: true };
  assert.equal(await clock.run(silences.apis.ask('home/pve1', ask)), false);
  door.dead = false;
  assert.equal(await clock.run(silences.apis.ask('home/pve1', ask)), true);
});

test('when the session ends nothing is asked any more', async () => {
  const { clock, silences, node } = open();
  const ask = (signal: AbortSignal): Promise<boolean> => clock.sleep(3_000, signal).then(() => false);
  const asked = silences.apis.ask('home/pve1', ask);
  silences.close();
  await assert.rejects(clock.run(asked), /nobody listens/);
  assert.equal(node.asked, 0);
});
