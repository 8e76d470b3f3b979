/** undici may start a request again after its connection broke. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Exchange } from '../../../lib/pve/http/exchange.ts';

for (const method of ['GET', 'POST', 'PUT', 'DELETE'])
  test(`a ${method} is ${method === 'GET' ? 'written again' : 'never written twice'}`, () => {
    const exchange = new Exchange({ origin: 'https://pve1:8006', path: '/', method });
    const aborts: string[] = [];
    const controller = {
      aborted: false,
      paused: false,
      reason: null,
      abort: (reason: Error) => void aborts.push(reason.message),
      pause: () => undefined,
      resume: () => undefined,
    };
    exchange.onRequestStart(controller);
    assert.deepEqual([exchange.mayBeSent, aborts.length], [true, 0]);
    exchange.onRequestStart(controller);
    assert.deepEqual(aborts, method === 'GET' ? [] : ['connection lost']);
  });
