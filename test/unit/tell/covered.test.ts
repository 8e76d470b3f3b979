import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NotifyTarget } from '../../../lib/model/inventory/notify.ts';
import { emptyGuestState, emptyState } from '../../../lib/model/state/empty-state.ts';
import { createNotice, type Notice } from '../../../lib/tell/notify/facts/notices.ts';
import { afterReturn, isCovered } from '../../../lib/tell/notify/queue/covered.ts';

const NOW = 100;

test('a return is reported again only if the node has been reported as absent since', () => {
  const state = emptyState();
  state.containers['web'] = { ...emptyGuestState(), lastFailoverAt: 50 };
  const back = { kind: 'node-back', name: 'pve1' } as const;
  const titles = (notice: Notice): unknown[] =>
    [40, 60, NOW + 1].map((sentAt) => afterReturn(notice, sentAt, state)?.title);
  const news = 'pve1 is back online';
  assert.deepEqual(titles(createNotice(NOW, 'needs-person', 'info', null, { ...back, absentAt: 50 }, '')), [
    news,
    undefined,
    news,
  ]);
  assert.deepEqual(titles(createNotice(NOW, 'returned', 'info', 'web', { ...back, copy: 'CT 101' }, '')), [
    news,
    'the old copy of web stays stopped',
    news,
  ]);
});

test('a silent stand-alone node is news unless its guests were reported, and no other is out of sight', () => {
  const phone: NotifyTarget = {
    name: 'phone',
    topics: ['down', 'needs-person'],
    via: { kind: 'ntfy', url: { kind: 'url', url: 'http://notify.invalid/' } },
  };
  const variants = [
    { isKnownOutage: true },
    {},
    { isKnownOutage: true, guests: ['db'] },
    { isKnownOutage: true, since: 0 },
  ];
  assert.deepEqual(
    variants.map((facts) => {
      const notice = createNotice(NOW, 'needs-person', 'urgent', null, { kind: 'unreachable', ...facts }, '');
      return isCovered(notice, phone, emptyState(), []);
    }),
    [true, false, false, false],
  );
});
