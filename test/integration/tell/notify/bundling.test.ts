import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NotifyTarget } from '../../../../lib/model/inventory/notify.ts';
import { emptyGuestState, emptyState } from '../../../../lib/model/state/empty-state.ts';
import { bundle, eventOf, isEventOpen } from '../../../../lib/tell/notify/queue/bundling.ts';
import { isCovered } from '../../../../lib/tell/notify/queue/covered.ts';
import { composeMessage } from '../../../../lib/tell/notify/wording/compose.ts';
import { about, NOW } from './about.ts';

const url = { kind: 'url', url: 'http://notify.invalid/' } as const;
const PHONE: NotifyTarget = { name: 'phone', topics: ['down', 'failover'], via: { kind: 'ntfy', url } };
const started = about('started', { topic: 'failover', about: { kind: 'failover-started', downSince: NOW } });
const done = { notice: about('done', { topic: 'failover', about: { kind: 'moved', to: 'pve2' } }) };
const sent = (target: NotifyTarget, due: readonly (typeof done)[]): string[] =>
  bundle(target, due, (notice) => eventOf(notice) !== undefined).map(({ notice }) => notice.title);

test('a webhook receives every event at once, and a phone waits', () => {
  const via = { kind: 'webhook', url, method: 'POST', headers: {} } as const;
  assert.deepEqual([sent({ ...PHONE, via }, [done]), sent(PHONE, [done])], [['done'], []]);
  assert.equal(isCovered(started, { ...PHONE, via }, emptyState(), []), false);
});

test('a notice is left out only for a target that receives the one that covers it', () => {
  const targets: NotifyTarget[] = [PHONE, { ...PHONE, topics: ['failover'] }];
  assert.deepEqual(
    targets.map((target) => isCovered(started, target, emptyState(), [])),
    [true, false],
  );
});

test('a failure does not wait, and takes the waiting notices along', () => {
  assert.deepEqual(sent(PHONE, [done, { notice: about('failed', { topic: 'failover' }) }]), [
    'done',
    'failed',
  ]);
});

test('guests that count as down in different polls share a message, unless that takes 30 seconds', () => {
  const state = emptyState();
  state.containers['db'] = {
    ...emptyGuestState(),
    failures: 1,
    verdict: { kind: 'unhealthy', reason: '' },
    streak: { kind: 'silent', since: NOW },
  };
  const first = about('pve1 is down (1 guest)', {
    about: { kind: 'node-down', name: 'home/pve1' },
    topic: 'needs-person',
    key: `container web ${NOW}`,
    action: { kind: 'failover', place: 'home/pve1' },
  });
  assert.deepEqual(
    [10_000, 30_000].map((ms) => isEventOpen(first, { state, running: [], now: NOW + ms })),
    [true, false],
  );
  const second = { ...first, container: 'db', at: NOW + 10_000, title: 'pve1 is down (2 guests)' };
  assert.equal(composeMessage([first, second], NOW).title, 'pve1 is down, with its guests web and db');
});
