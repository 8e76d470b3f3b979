/** Tests which results of a guest's checks show that its service responds. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { anyServiceResponse } from '../../../../lib/decide/health/responses.ts';
import { containerOf, probeOf } from '../../../support/decide/parts.ts';

const [tcp] = containerOf().checks;
assert.ok(tcp !== undefined);
const PING = 'ping 10.0.0.53';
const guest = { checks: [tcp, { ...tcp, kind: 'ping', host: '10.0.0.53', label: PING } as const] };

test('a ping and a refused connection come from the kernel, and are no response of the service', () => {
  for (const result of ['silent', 'refused'] as const)
    assert.equal(anyServiceResponse(guest, [probeOf('ok', PING), probeOf(result, tcp.label)]), null, result);
});

test('a passed check and an unexpected result are responses of the service', () => {
  const unexpected = { ...probeOf('refused', tcp.label), said: 'other' } as const;
  for (const response of [probeOf('ok', tcp.label), unexpected])
    assert.equal(anyServiceResponse(guest, [probeOf('ok', PING), response]), response);
});
