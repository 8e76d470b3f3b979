/** Priority follows harm, and a late message shows when it was true. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Event } from '../../../../lib/model/events.ts';
import { INTERNAL } from '../../../../lib/model/internal.ts';
import { noticeOf } from '../../../../lib/tell/notify/events/event-notices.ts';
import type { Alert, Notice } from '../../../../lib/tell/notify/facts/notices.ts';
import { reconcileAlerts } from '../../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { composeMessage } from '../../../../lib/tell/notify/wording/compose.ts';
import { DAY_MS, MINUTE_MS } from '../../../../lib/util/units.ts';
import { about, NOW } from './about.ts';

const WEB = { container: 'web', text: 'web is running on pve1' } as const;
const NOTE = { ...WEB, kind: 'note', level: 'warn', title: 'a note' } as const;
const CHANGE = { kind: 'availability', container: 'web', reason: '', since: null, lastedMs: null } as const;
const ENDED = { ...WEB, kind: 'operation-ended', operation: 'op', of: 'failover' } as const;

const ofEvent = (event: Event): Notice => noticeOf(event, NOW) ?? assert.fail('no notice');

function ofAlert(more: Partial<Alert>): Notice {
  const alert: Alert = { ...WEB, key: 'container web', title: 'web requires action', ...more };
  const { notices } = reconcileAlerts({}, [alert], { now: NOW, repeatMs: null, unsettled: new Set() });
  return notices[0] ?? assert.fail('no notice');
}

const KINDS: Record<Notice['urgency'], Record<string, Notice>> = {
  urgent: {
    'a guest that is down': ofEvent({ ...CHANGE, down: true }),
    'a blocked failover': ofAlert({}),
    'a failed failover': ofEvent({ ...ENDED, status: 'failed' }),
    'a failed restart': ofEvent({ ...ENDED, of: 'restart', status: 'error' }),
    'split-brain': ofEvent({ ...NOTE, urgent: true }),
  },
  warning: {
    'a leftover disk': ofEvent({ ...NOTE, urgent: true, [INTERNAL]: { isHarmless: true } }),
    'a leftover copy': ofAlert({ isHarmless: true }),
    'a finding of the daily check': ofAlert({ reminderMs: DAY_MS }),
    'the reset of a node': ofEvent(NOTE),
    'a cancelled failover': ofEvent({ ...ENDED, status: 'cancelled' }),
    'a failover with a warning': ofEvent({
      ...ENDED,
      status: 'done',
      [INTERNAL]: { statusLabel: 'done', warnings: ['one', 'two'] },
    }),
  },
  info: {
    'a recovery': ofEvent({ ...CHANGE, down: false }),
    'a successful failover': ofEvent({ ...ENDED, status: 'done' }),
    'a pause': ofEvent({ ...WEB, kind: 'brake' }),
    'the summary of the first week': ofEvent({ ...NOTE, level: 'info' }),
  },
};

for (const [urgency, kinds] of Object.entries(KINDS))
  for (const [kind, notice] of Object.entries(kinds))
    test(`${kind} has the priority ${urgency}, and is dated only if it is late`, () => {
      assert.equal(notice.urgency, urgency);
      assert.doesNotMatch(composeMessage([notice], NOW + 5 * MINUTE_MS).text, /delayed/);
      assert.match(
        composeMessage([notice], NOW + 30 * MINUTE_MS).text,
        /^This message was delayed by 30 min\.$/m,
      );
    });

test('the backup that ends a failover does not make its message late', () => {
  const upForMs = 30 * MINUTE_MS;
  const notice = ofEvent({ ...ENDED, status: 'done', [INTERNAL]: { statusLabel: 'done', upForMs } });
  assert.doesNotMatch(composeMessage([notice], NOW).text, /delayed/);
});

test('good news does not end a failure that came after its last check', () => {
  const done = about('web is up again', {
    about: { kind: 'up-again' },
    topic: 'failover',
    urgency: 'info',
    seenAt: NOW - 2 * MINUTE_MS,
  });
  const down = about('web is down', { at: NOW - MINUTE_MS, urgency: 'urgent' });
  assert.equal(composeMessage([down, done], NOW).title, 'web is down (+1)');
});

test('events of another day have their date', () => {
  const { text } = composeMessage([about('web is down'), about('web: failover started')], NOW + DAY_MS);
  assert.match(text, /delayed by 1 d\.\nAlso: 2026/);
});
