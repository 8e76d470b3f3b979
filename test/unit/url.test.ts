import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseEndpoint } from '../../lib/inventory/addresses.ts';
import { apiUrlAt, hostIn } from '../../lib/util/url.ts';

for (const ip of ['10.0.0.11', 'fd00::11'])
  test(`the inventory accepts the endpoint that is advised for ${ip}`, () => {
    assert.equal(hostIn(parseEndpoint(apiUrlAt(ip)) ?? ''), ip);
  });
