/** Tests the check of whether a guest runs: which reports of its node fail the check, and which are inconclusive. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runProbe } from '../../../../lib/observe/checks/probe.ts';
import { RequestError } from '../../../../lib/pve/http/failure.ts';
import { systemClock } from '../../../../lib/util/clock.ts';
import { FailedError } from '../../../../lib/util/errors.ts';

async function asked(stateOf?: () => Promise<string>, timeoutMs = 10_000): Promise<string> {
  const { ok, answered, unknown, reason } = await runProbe(
    { kind: 'runs', container: 'desk', label: 'status', attempts: 1, timeoutMs },
    { clock: systemClock, exec: (): never => assert.fail('nothing is run'), path: '', stateOf },
  );
  assert.equal(answered, ok);
  return `${ok ? 'runs' : unknown === true ? 'unknown' : 'does not run'}: ${reason}`;
}

test('a VM whose QEMU exists without a working system does not count as running', async () => {
  for (const [state, said] of [
    ['running', 'runs: running'],
    ['suspended', 'runs: running'],
    ['stopped', 'does not run: the guest is stopped'],
    ['paused', 'does not run: the guest is paused'],
    ['prelaunch', 'does not run: QEMU is running but the VM has not booted (prelaunch, as during a backup)'],
    ['io-error', 'does not run: the VM is frozen by an I/O error (disk full or missing)'],
    ['save-vm', 'unknown: the guest is save-vm'],
    ['finish-migrate', 'unknown: the guest is finish-migrate'],
  ] as const)
    assert.equal(await asked(() => Promise.resolve(state)), said);
});

test('the result is unknown if the node does not respond or refuses the request', async () => {
  const refusal = { failure: 'answer', outcome: 'refused', status: 595, raw: 'No route to host' } as const;
  assert.match(
    await asked(() => Promise.reject(new RequestError('no route', refusal))),
    /^unknown: no route/,
  );
  assert.match(await asked(() => new Promise(() => undefined), 20), /^unknown: no node reported/);
  assert.match(await asked(), /^unknown: no cluster API is available/);
  assert.match(
    await asked(() => Promise.reject(new FailedError('there is no guest 201'))),
    /there is no guest 201/,
  );
});
