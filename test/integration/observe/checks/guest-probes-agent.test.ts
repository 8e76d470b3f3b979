/** Tests the guest agent check, which goes through the API: the nodes' responses, and what they prove about the VM. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runProbe } from '../../../../lib/observe/checks/probe.ts';
import { RequestError } from '../../../../lib/pve/http/failure.ts';
import { systemClock } from '../../../../lib/util/clock.ts';

const SPEC = { kind: 'agent', container: 'home', label: 'guest agent', attempts: 1 } as const;

async function asked(
  pingAgent?: () => Promise<void>,
  timeoutMs = 10_000,
): Promise<readonly [boolean, boolean, boolean]> {
  const exec = (): never => assert.fail('nothing is run');
  const { ok, answered, unknown } = await runProbe(
    { ...SPEC, timeoutMs },
    { clock: systemClock, exec, path: '', pingAgent },
  );
  return [ok, answered, unknown === true];
}

function refused(status: number, raw: string): () => Promise<void> {
  return () => Promise.reject(new RequestError(raw, { failure: 'answer', outcome: 'refused', status, raw }));
}

test('the check fails only if the node reports that the agent does not respond', async () => {
  assert.deepEqual(await asked(() => Promise.resolve()), [true, true, false]);
  assert.deepEqual(await asked(refused(500, 'QEMU guest agent is not running')), [false, false, false]);
  assert.deepEqual(await asked(refused(500, 'VM 201 is not running')), [false, false, false]);
  for (const [status, raw] of [
    [403, 'Permission check failed (/vms/201, VM.GuestAgent.Audit)'],
    [500, 'No QEMU guest agent configured'],
    [595, 'No route to host'],
  ] as const)
    assert.deepEqual(await asked(refused(status, raw)), [false, false, true], raw);
  // The API does not respond.
  assert.deepEqual(await asked(() => new Promise(() => undefined), 20), [false, false, true]);
  assert.deepEqual(await asked(), [false, false, true]);
});
