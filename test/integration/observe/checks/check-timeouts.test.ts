/** A cached timeout must not hide a sign of life from the proof that no other copy runs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemRuntime } from '../../../../lib/cli/system-runtime.ts';
import { check } from '../../../../lib/inventory/schema/checks.ts';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import type { Runtime } from '../../../../lib/model/runtime.ts';
import { probeWithTimeoutCache } from '../../../../lib/observe/checks/check-timeouts.ts';
import { createTimeoutCache } from '../../../../lib/observe/checks/timeout-cache.ts';

for (const written of [
  { tcp: '10.0.0.5:5432' },
  { tcp: { address: '10.0.0.5:5432', reply: true } },
  { tcp: { address: '10.0.0.5:3306', reply: true, login: 'mysql' } },
  { http: { url: 'http://10.0.0.5/', follow: true, site: 'cloud.invalid' } },
])
  test(`a frozen server that appears after a timeout is a sign of life for ${JSON.stringify(written)}`, async () => {
    const clock = new VirtualClock();
    let accepts = false;
    const probe: Runtime['probe'] = async (spec, signal) => {
      const answered = accepts;
      const ok = answered && spec.kind === 'tcp' && spec.reply !== true;
      await clock.sleep(ok ? 5 : spec.timeoutMs, signal);
      return { probe: spec.label, ok, answered, latencyMs: null, reason: '', attempts: 1 };
    };
    const deps = {
      runtime: { ...systemRuntime({}), clock, probe },
      signal: undefined,
      timeouts: createTimeoutCache(clock, undefined),
    };
    const poll = () => clock.run(probeWithTimeoutCache(check.parse(written), 'db', deps));
    assert.equal((await poll()).answered, false);
    accepts = true;
    await clock.advance(10);
    assert.equal((await poll()).answered, true);
  });

for (const joinsAfterMs of [0, 150, 250])
  test(`a poll tests the port ${joinsAfterMs} ms after a retry has begun, which does not`, async () => {
    const clock = new VirtualClock();
    const asked: string[] = [];
    let accepts = false;
    const probe: Runtime['probe'] = async (spec, signal) => {
      asked.push(spec.kind);
      const ok = accepts && spec.kind === 'tcp';
      await clock.sleep(ok ? 5 : spec.timeoutMs, signal);
      return { probe: spec.label, ok, answered: accepts, latencyMs: null, reason: '', attempts: 1 };
    };
    const timeouts = createTimeoutCache(clock, undefined);
    const deps = { runtime: { ...systemRuntime({}), clock, probe }, signal: undefined, timeouts };
    const poll = () =>
      clock.run(probeWithTimeoutCache(check.parse({ http: 'http://10.0.0.5/' }), 'db', deps));
    assert.equal((await poll()).answered, false);
    timeouts.probes.retryAll();
    await clock.advance(joinsAfterMs);
    assert.deepEqual(new Set(asked), new Set(['http']));
    accepts = true;
    assert.equal((await poll()).answered, true);
  });
