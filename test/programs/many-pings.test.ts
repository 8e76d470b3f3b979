import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { systemRuntime } from '../../lib/cli/system-runtime.ts';
import { probeAll } from '../../lib/observe/checks/probe-pool.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { pathWith } from '../support/observe/probe-helpers.ts';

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
