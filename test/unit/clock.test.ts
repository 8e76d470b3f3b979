import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { DeadlineError, systemClock, withDeadline } from '../../lib/util/clock.ts';

/** Blocks the whole process, as a slow disk does, or pmxcfs while membership changes. */
function standStill(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

test('a response that arrives while the process is blocked does not time out', async (t) => {
  const server = createServer((_, response) => response.end('in time'));
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  t.after(() => server.close());
  const address = server.address();
  const port = typeof address === 'object' ? address?.port : undefined;
  const ask = async (signal?: AbortSignal): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}/`, signal === undefined ? {} : { signal })).text();
  // The first request of a process takes longer, so this one warms up.
  await ask();
  const asked = withDeadline(systemClock, 1_000, undefined, ask);
  standStill(1_600);
  assert.equal(await asked, 'in time');
});

test('a request without a response still times out promptly', async () => {
  const begun = systemClock.now();
  const silent = withDeadline(systemClock, 300, undefined, () => new Promise(() => undefined));
  standStill(1_000);
  await assert.rejects(silent, DeadlineError);
  assert.ok(systemClock.now() - begun >= 1_300, 'it had 300 ms more');
});
