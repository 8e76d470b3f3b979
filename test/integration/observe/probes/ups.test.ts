/** Tests a UPS over a real socket, with responses in NUT's protocol. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ProbeResult } from '../../../../lib/model/cluster/observation.ts';
import { probe, rawServer } from '../../../support/observe/probe-helpers.ts';

async function ask(t: TestContext, answer: string | null): Promise<{ result: ProbeResult; asked: string }> {
  let asked = '';
  const port = await rawServer(t, (socket) => {
    socket.on('data', (data) => {
      asked += String(data);
      if (answer === null) socket.end();
      else socket.write(answer);
    });
  });
  const result = await probe({ kind: 'ups', ups: 'home', host: '127.0.0.1', port });
  return { result, asked };
}

const SAID: readonly (readonly [string | null, boolean, boolean | undefined, RegExp])[] = [
  ['VAR home ups.status "OL CHRG"\n', true, undefined, /^on mains \(OL CHRG\)$/],
  ['VAR home ups.status "OB DISCHRG LB"\r\n', true, true, /^on battery \(OB DISCHRG LB\)$/],
  ['VAR home ups.status "OL FSD"\n', true, true, /^on battery/],
  // The UPS drains its battery on purpose, and would go back to mains at once.
  [
    'VAR home ups.status "OB CAL DISCHRG"\n',
    true,
    undefined,
    /^on mains, battery test in progress \(OB CAL DISCHRG\)$/,
  ],
  ['VAR home ups.status "CAL OB LB FSD"\n', true, true, /^on battery/],
  // The server runs, but has lost its UPS.
  ['ERR DATA-STALE\n', true, undefined, /^the NUT server has no contact with the UPS \(ERR DATA-STALE\)$/],
  [
    'ERR DRIVER-NOT-CONNECTED\n',
    true,
    undefined,
    /^the NUT server has no contact with the UPS \(ERR DRIVER-NOT-CONNECTED\)$/,
  ],
  ['ERR UNKNOWN-UPS\n', false, undefined, /^unexpected response from the NUT server: ERR UNKNOWN-UPS$/],
  ['x'.repeat(5000), false, undefined, /^unexpected response from the NUT server: x+/],
  [null, false, undefined, /closed the connection/],
];
for (const [answer, ok, onBattery, reason] of SAID)
  test(`parses the response ${(answer ?? 'nothing').slice(0, 40).trim()}`, async (t) => {
    const { result, asked } = await ask(t, answer);
    assert.deepEqual([result.ok, result.answered, result.onBattery], [ok, true, onBattery]);
    assert.match(result.reason, reason);
    assert.match(asked, /^(GET VAR home ups\.status\n)+$/);
  });
