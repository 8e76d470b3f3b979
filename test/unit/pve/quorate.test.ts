import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readQuorateView, readQuorum } from '../../../lib/pve/quorate.ts';
import { failedEndpointView } from '../../../lib/pve/resources/cluster.ts';
import { systemClock } from '../../../lib/util/clock.ts';

test('an interrupted read is not taken for a lost quorum', async () => {
  const reason = new Error('stopped by SIGTERM');
  const signal = AbortSignal.abort(reason);
  const api = {
    endpoints: ['https://pve1.invalid:8006'],
    endpointView: (endpoint: string) => Promise.resolve(failedEndpointView(endpoint, reason)),
  };
  await assert.rejects(readQuorum(api, systemClock, signal), reason);
  await assert.rejects(readQuorateView(api, signal), reason);
});
