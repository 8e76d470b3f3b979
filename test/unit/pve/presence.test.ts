import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { GuestPresence } from '../../../lib/pve/presence.ts';
import { ResourcesReply } from '../../../lib/pve/replies/schemas.ts';
import { resourcesFrom } from '../../../lib/pve/resources/cluster.ts';

/** Guests 101 and 102 are expected. Every answer must be requested, and no further one. */
const CASES: readonly (readonly [name: string, answers: number[][], lists: number[][]])[] = [
  ['a complete list is read once', [[101, 102]], [[101, 102]]],
  ['three omissions prove nothing', [[101], [101], [101], [101, 102]], [[101, 102]]],
  ['each list lacks another guest', [[102], [101]], [[101, 102]]],
  ['a deletion is confirmed only once', [[101], [101], [101], [101], [101]], [[101], [101]]],
];

for (const [name, answers, lists] of CASES)
  test(name, async () => {
    const clock = new VirtualClock();
    const presence = new GuestPresence(clock);
    for (const expected of lists) {
      presence.expect([101, 102]);
      const listing = presence.list(() => {
        const rows = answers.shift()?.map((vmid) => ({ type: 'lxc', vmid, node: 'pve1', status: 'running' }));
        return Promise.resolve(resourcesFrom(ResourcesReply.parse(rows)));
      });
      await clock.advance(1_000);
      assert.deepEqual(
        (await listing).guests.map(({ vmid }) => vmid),
        expected,
      );
    }
    assert.deepEqual(answers, []);
  });
