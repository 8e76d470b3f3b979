import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { systemRuntime } from '../../lib/cli/system-runtime.ts';
import { probeAll } from '../../lib/observe/checks/probe-pool.ts';
import { runProbe } from '../../lib/observe/checks/probe.ts';
import { execFile } from '../../lib/system/exec.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { eventually, isWritten, lives, pathWith, probe, script } from '../support/observe/probe-helpers.ts';

const skip = !existsSync('/usr/bin/ping') && 'ping is not installed';

test(
  'the pings of 500 guests pass at their first attempt, within the default timeout',
  { skip },
  async (t) => {
    const jobs = Array.from({ length: 500 }, (_, n) => {
      const host = `127.3.${n >> 8}.${n & 255}`;
      return { key: host, spec: { kind: 'ping', host, label: host, timeoutMs: 3_000, attempts: 1 } as const };
    });
    const runtime = systemRuntime({ PATH: pathWith(t, 'ping') });
    const results = await probeAll(jobs, (spec, signal) => runtime.probe(spec, signal), {
      clock: systemClock,
    });
    const failed = [...results.values()].flat().filter(({ ok }) => !ok);
    assert.deepEqual([results.size, failed], [500, []]);
  },
);

test('the time that the starts of other pings take does not count toward a timeout', async (t) => {
  const { dir } = script(t, 'ping', 'exec /bin/sleep 60');
  // Each start takes a second, and a wait ends two turns of the event loop later.
  let now = 0;
  const onStart = () => void (now += 1000);
  subscribe('child_process', onStart);
  t.after(() => void unsubscribe('child_process', onStart));
  const deadlines: number[] = [];
  const clock = {
    now: () => now,
    async sleep(ms: number, signal?: AbortSignal) {
      const due = now + ms;
      await setImmediate();
      await setImmediate();
      signal?.throwIfAborted();
      deadlines.push(due);
    },
  };
  const spec = { kind: 'ping', host: '127.0.0.1', label: 'ping', timeoutMs: 3_000, attempts: 1 } as const;
  await Promise.all([spec, spec, spec].map((each) => runProbe(each, { clock, exec: execFile, path: dir })));
  assert.deepEqual(deadlines, [6_000, 6_000, 6_000]);
});

test('500 pings without a reply all count as silence, and leave no process', async (t) => {
  // This ping sends nothing. Its time is up as soon as it has started.
  const { dir } = script(t, 'ping', 'for host; do :; done; echo $$ >"$PATH/$host"; exec /bin/sleep 60');
  const hosts = Array.from({ length: 500 }, (_, n) => `127.3.${n >> 8}.${n & 255}`);
  const results = await probeAll(
    hosts.map((host) => ({
      key: host,
      spec: { kind: 'ping', host, label: host, timeoutMs: 30_000, attempts: 1 },
    })),
    (spec, signal, host) =>
      probe(spec, {
        timeoutMs: spec.timeoutMs,
        path: dir,
        signal,
        timesOutWhen: () => isWritten(join(dir, host)),
      }),
    { clock: systemClock },
  );
  assert.deepEqual(
    [...results.values()]
      .flat()
      .map(({ ok, answered, unknown = false, reason }) => [ok, answered, unknown, reason]),
    hosts.map(() => [false, false, false, 'no response within 30 s']),
  );
  const pids = hosts.map((host) => Number(readFileSync(join(dir, host), 'utf8')));
  await eventually('all pings have ended', () => !pids.some(lives), 10_000);
});
