import assert from 'node:assert/strict';
import { test } from 'node:test';
import { urlQueryResult } from '../../../../lib/pve/replies/url-query.ts';

for (const [line, result] of [
  ["501 method 'HEAD' not available", 'online'],
  ["500 Can't connect to 10.0.0.11:8006 (No route to host)", 'unreachable'],
  ["500 Can't connect to 10.0.0.11:8006 (Connection timed out)", 'unreachable'],
  ["500 Can't connect to 10.0.0.11:8006 (Connection refused)", 'unclear'],
  ["500 Can't connect to 10.0.0.11:8006 (Network is unreachable)", 'unclear'],
  ["500 Can't connect to 10.0.0.3:3128 (No route to host)", 'unclear'],
  ['503 Service Unavailable', 'unclear'],
] as const)
  test(`a witness that reports "${line}" counts as ${result}`, () => {
    assert.equal(urlQueryResult(`invalid server response: '${line}'\n`, 'https://10.0.0.11:8006/'), result);
  });
