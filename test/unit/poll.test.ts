import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/lab/virtual-clock.ts';
import { pollUntil } from '../../lib/util/poll.ts';

/** Polls the elapsed time until it is three seconds. */
function elapsed(limitMs: number, signal?: AbortSignal): Promise<number> {
  const clock = new VirtualClock();
  const begun = clock.now();
  const read = (): number => clock.now() - begun;
  return clock.run(
    pollUntil(clock, signal, { what: 'time', everyMs: 1000, limitMs, read, isDone: (ms) => ms >= 3000 }),
  );
}

test('a poll returns the first wanted value, or the one at its limit', async () => {
  assert.deepEqual([await elapsed(9000), await elapsed(2000), await elapsed(0)], [3000, 2000, 0]);
});

test('a signal ends a poll', async () => {
  await assert.rejects(elapsed(9000, AbortSignal.abort(new Error('stopped'))), /stopped/);
});
