import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import { createTimeoutCache } from '../../../../lib/observe/checks/timeout-cache.ts';

/** An API that responds within 5 ms, or times out after three seconds. */
function open() {
  const clock = new VirtualClock();
  const timeouts = createTimeoutCache(clock, undefined);
  const node = { dead: true, asked: 0 };
  const ask = async (signal: AbortSignal): Promise<boolean> => {
    node.asked += 1;
    const { dead } = node;
    await clock.sleep(dead ? 3_000 : 5, signal);
    return !dead;
  };
  const hear = async (recalled?: boolean) => {
    const from = clock.now();
    const answer = await clock.run(timeouts.apis.ask('home/pve1', ask, recalled));
    const at = timeouts.apis.askedAt('home/pve1') ?? clock.now();
    return { answer, tookMs: clock.now() - from, ageMs: clock.now() - at };
  };
  return { clock, timeouts, node, hear };
}

test('an unresponsive node gets its full timeout once, and only a brief wait while it is queried continuously', async () => {
  const { clock, timeouts, node, hear } = open();
  assert.deepEqual(await hear(), { answer: false, tookMs: 3_000, ageMs: 3_000 });
  let over = (): void => undefined;
  const work = timeouts.during(() => new Promise<void>((resolve) => (over = resolve)));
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
  assert.equal(node.asked, asked, 'the node is no longer queried once no result is needed');
});

test('a timeout from some seconds ago is not reused', async () => {
  const { clock, hear } = open();
  await hear();
  await clock.advance(3_600);
  assert.deepEqual(await hear(), { answer: false, tookMs: 3_000, ageMs: 3_000 });
});

test('the next poll notices a recovered node, even if it waits only briefly', async () => {
  const { clock, node, hear } = open();
  await hear();
  node.dead = false;
  await clock.advance(10);
  assert.deepEqual(await hear(), { answer: true, tookMs: 5, ageMs: 0 });
  node.dead = true;
  assert.equal((await hear()).tookMs, 3_000, 'the node has responded since, so this is a new timeout');
});

test('an informational poll assumes that a node is still unresponsive unless it responds at once', async () => {
  const { node, clock, hear } = open();
  const still = await hear(false);
  assert.equal(still.answer, false);
  assert.ok(still.tookMs <= 250, `${still.tookMs} ms`);
  // The next poll, which an action depends on, waits for the rest of the same request.
  const full = await hear();
  assert.deepEqual([full.answer, full.tookMs + still.tookMs], [false, 3_000]);
  await clock.advance(60_000);
  node.dead = false;
  assert.deepEqual(await hear(false), { answer: true, tookMs: 5, ageMs: 0 });
});

test('the response to an earlier request is not taken for a current one', async () => {
  const { clock, timeouts, hear } = open();
  const answers = [true, false];
  const ask = async (): Promise<boolean> => {
    const answer = answers.shift() ?? false;
    await clock.sleep(1_000);
    return answer;
  };
  const first = timeouts.apis.ask('home/pve2', ask);
  await clock.advance(500);
  // The node has been stopped since, so its state at the first request proves nothing.
  const second = await clock.run(timeouts.apis.ask('home/pve2', ask));
  assert.deepEqual([await first, second], [true, false]);
  assert.equal((await hear()).answer, false);
});

test('a sign of life is not missed, however slow the response', async () => {
  const { clock, timeouts } = open();
  const ask = async (signal: AbortSignal, alive: () => void): Promise<boolean> => {
    const { dead } = door;
    if (!dead) alive();
    await clock.sleep(dead ? 3_000 : 1_500, signal);
    return !dead;
  };
  const door = { dead: true };
  assert.equal(await clock.run(timeouts.apis.ask('home/pve1', ask)), false);
  door.dead = false;
  assert.equal(await clock.run(timeouts.apis.ask('home/pve1', ask)), true);
});

test('no more requests are sent after the session ends', async () => {
  const { clock, timeouts, node } = open();
  const ask = (signal: AbortSignal): Promise<boolean> => clock.sleep(3_000, signal).then(() => false);
  const asked = timeouts.apis.ask('home/pve1', ask);
  timeouts.close();
  await assert.rejects(clock.run(asked), /the timeout cache is closed/);
  assert.equal(node.asked, 0);
});
