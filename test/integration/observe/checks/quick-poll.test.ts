/** Tests the quick poll between two runs, which only checks the services. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import type { ProbeSpec } from '../../../../lib/model/inventory/probe.ts';
import { allChecksPassQuickly } from '../../../../lib/observe/checks/quick-poll.ts';
import { containerOf, probeOf } from '../../../support/decide/parts.ts';

const CHECKS: ProbeSpec[] = [
  { kind: 'tcp', host: '10.0.0.53', port: 53, label: 'a', timeoutMs: 5_000, attempts: 3 },
  { kind: 'exec', path: '/hooks/check', args: [], label: 'b', timeoutMs: 5_000, attempts: 3 },
];

async function look(fails: string, require: 'all' | 'any' = 'all') {
  const asked: ProbeSpec[] = [];
  const runtime = {
    clock: new VirtualClock(),
    probe: async (spec: ProbeSpec) => {
      asked.push(spec);
      return probeOf(spec.label === fails ? 'silent' : 'ok', spec.label);
    },
  };
  const guests = [containerOf({ checks: CHECKS, require })];
  const well = await allChecksPassQuickly(guests, runtime, undefined);
  return { well, asked };
}

test('the quick poll succeeds if every guest passes its checks', async () => {
  assert.equal((await look('none')).well, true);
  assert.equal((await look('a')).well, false);
  assert.equal((await look('a', 'any')).well, true);
});

test('a service gets one attempt of at most a second, and a plugin its usual settings', async () => {
  const { asked } = await look('none');
  assert.deepEqual(
    asked.map(({ timeoutMs, attempts }) => [timeoutMs, attempts]),
    [
      [1_000, 1],
      [5_000, 3],
    ],
  );
});
