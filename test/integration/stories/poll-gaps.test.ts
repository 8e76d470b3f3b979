/** The service keeps polling whatever else it waits for, and acts on a confirmation at once. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lastPollAt } from '../../../lib/state/last-poll.ts';
import { SERVICE_FLAGS } from '../../bench/measure.ts';
import type { Stage } from '../../scenarios/harness/stage.ts';
import { AUTOMATIC, playHome } from './one-guest.ts';

const SERVICE = `run check-and-failover ${SERVICE_FLAGS} &`;
const SLOW_NAS = '99 times /GET .*storage.nas.content/ waits 50s';
const OUTAGE = ['cron', 'kill pve1', 'cron 2', 'wait 60s'];

async function expectRegularPolls(stage: Stage): Promise<void> {
  const since = stage.clock.now();
  for (let seconds = 0; seconds < 58; seconds += 1) {
    await stage.clock.advance(1000);
    const polledAt = Math.max(since, lastPollAt(stage.stateOf('a'), stage.state().lastRunAt ?? 0));
    assert.ok(stage.clock.now() - polledAt <= 20_000, `no recent poll after ${seconds} s`);
  }
}

for (const [during, before, node] of [
  ['the daily check with a slow NAS', ['cron 3', 'wait 25h', SLOW_NAS], 'pve1'],
  ['a failover', OUTAGE, 'pve2'],
  ['an outage with a slow NAS', [...OUTAGE, SLOW_NAS], 'pve2'],
] as const)
  test(`the polls continue during ${during}`, () =>
    playHome(AUTOMATIC, [
      ...before,
      SERVICE,
      expectRegularPolls,
      'no faults',
      'join',
      'cron',
      `expect running web on ${node}`,
    ]));

test('a confirmation does not wait for the next poll', () =>
  playHome({ failover: 'auto: true' }, [
    ...OUTAGE,
    'run check-and-failover --detach --for 55s --every 50s &',
    'wait 10s',
    'run fence confirm pve1',
    'wait 20s',
    'expect 1 calls of /POST .nodes.pve2.lxc vmid/',
    'join',
  ]));
