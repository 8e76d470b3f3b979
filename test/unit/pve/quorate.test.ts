import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { readQuorateView, readQuorum } from '../../../lib/pve/quorate.ts';
import { ClusterStatusReply } from '../../../lib/pve/replies/schemas.ts';
import { endpointViewFrom, failedEndpointView } from '../../../lib/pve/resources/cluster.ts';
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

// For each node: the nodes that it sees, or null if it does not respond. Node a responds first.
for (const [what, seen, expected, withinMs] of [
  ['all nodes agree', ['abc', 'abc', null], 'a', 10],
  ['a node has failed', ['ab', null, null], 'a', 0],
  ['the other APIs hang', ['abc', null, null], 'a', 500],
  ['another node has just left', ['abc', 'b', 'abc'], 'a', 20],
  ['the first of three has a stale quorum', ['abc', 'bc', 'bc'], 'b', 20],
  ['the first of two has a stale quorum', ['ab', 'b'], undefined, 10],
] as const)
  test(`writes go through ${expected ?? 'no node'} if ${what}`, async () => {
    const clock = new VirtualClock();
    const [endpoints, begun] = [['a', 'b', 'c'].slice(0, seen.length), clock.now()];
    const endpointView = async (endpoint: string) => {
      const index = endpoints.indexOf(endpoint);
      const online = seen[index] ?? '';
      await clock.sleep(online === '' ? 60_000 : 10 * index);
      const nodes = endpoints.map((name) => ({
        type: 'node',
        name,
        online: Number(online.includes(name)),
        local: Number(name === endpoint),
      }));
      return endpointViewFrom(
        endpoint,
        ClusterStatusReply.parse([
          { type: 'cluster', name: 'home', quorate: Number(online.length > 1) },
          ...nodes,
        ]),
      );
    };
    const views = await clock.run(readQuorum({ endpoints, endpointView }, clock, undefined));
    assert.deepEqual([views.find(({ quorate }) => quorate)?.node, clock.now() - begun], [expected, withinMs]);
  });
