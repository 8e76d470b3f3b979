import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { State } from '../../../../lib/model/state/state.ts';
import { noticeOf } from '../../../../lib/tell/notify/events/event-notices.ts';
import { fillTemplate, messageText } from '../../../../lib/tell/notify/facts/message.ts';
import type { Alert } from '../../../../lib/tell/notify/facts/notices.ts';
import { reconcileAlerts, noticeOfGap } from '../../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { composeMessage } from '../../../../lib/tell/notify/wording/compose.ts';
import { fc } from '../../../seeded.ts';
import { EVENTS } from '../events.ts';
import { about, NOW } from './about.ts';

const HOUR = 3_600_000;
const REPEAT = 4 * HOUR;

test('notifies of transitions, and never of single checks or steps', () => {
  const told = Object.values(EVENTS).flatMap((event) => {
    const notice = noticeOf(event, NOW);
    return notice === null
      ? []
      : [`${event.kind}: ${notice.topic} ${notice.urgency}: ${notice.title} | ${notice.text}`];
  });
  assert.deepEqual(told, [
    'availability: down urgent: dns is down | no answer',
    'operation-started: failover warning: dns is being failed over | move it',
    'operation-ended: failover urgent: the failover of dns has FAILED | disk full',
    'answers: failover info: dns is up again | it runs on pve2 as CT 1000101',
    'reconciled: returned info: ProxWarden has made a change for dns | done: kept down',
    'brake: brake info: in maintenance | ',
  ]);
});

test('backups and cleanups send no notification', () => {
  for (const kind of ['backup', 'prune', 'restore', 'reconcile', 'cleanup'] as const) {
    assert.equal(noticeOf({ ...EVENTS['operation-started'], of: kind }, NOW), null);
    assert.equal(noticeOf({ ...EVENTS['operation-ended'], of: kind }, NOW), null);
  }
});

/** Simulates runs a minute apart, each with these alerts. Returns the notifications as `minute title`. */
function runs(needs: readonly (readonly Alert[])[], unsettled: readonly string[] = []): string[] {
  let known: State['needs'] = {};
  return needs.flatMap((list, minute) => {
    const { ledger, notices } = reconcileAlerts(known, list, {
      now: NOW + minute * 60_000,
      repeatMs: REPEAT,
      unsettled: new Set(unsettled),
    });
    known = ledger;
    return notices.map(
      ({ title, about: facts }) => `${minute} ${title}${facts?.since === undefined ? '' : ' again'}`,
    );
  });
}

const blocked: Alert = {
  key: 'container web',
  container: 'web',
  title: 'web requires action',
  text: 'no backup',
};

test('an alert is sent at once, repeated on a schedule, and resolved', () => {
  const day = Array.from({ length: 300 }, (_, minute) => (minute >= 1 && minute < 290 ? [blocked] : []));
  assert.deepEqual(runs(day), [
    '1 web requires action',
    '241 web requires action again',
    '290 Resolved: web requires no action',
  ]);
});

test('without `repeat`, reminders follow after 4, 8, 16, 32 and 56 hours', () => {
  let known: State['needs'] = {};
  const told: number[] = [];
  for (let hour = 0; hour < 72; hour += 1) {
    const now = NOW + hour * HOUR;
    // The reason changes, but the alert stays the same.
    const need = { ...blocked, text: `reason ${hour % 5}` };
    const { ledger, notices } = reconcileAlerts(known, [need], { now, repeatMs: null, unsettled: new Set() });
    known = ledger;
    told.push(...notices.map(() => hour));
  }
  assert.deepEqual(told, [0, 4, 8, 16, 32, 56]);
});

test('reports a gap of days between runs, but not a nightly break or a daily schedule', () => {
  const gaps = (...hours: number[]) => noticeOfGap(hours.map((hour) => NOW + hour * HOUR));
  assert.deepEqual(
    gaps(0, 1, 2, 338).map(({ title, text }) => `${title}: ${text}`),
    [
      'ProxWarden is running again after a gap: no guest was monitored or protected for 14 d, between 2026-11-22 14:00 and now',
    ],
  );
  assert.deepEqual([gaps(0), gaps(0, 1, 2, 14), gaps(0, 24, 48, 73)].flat(), []);
});

test('a restarted failure count does not resolve an alert', () => {
  const day = Array.from({ length: 300 }, (_, minute) => (minute % 60 < 3 ? [] : [blocked]));
  assert.deepEqual(runs(day, ['web']), ['3 web requires action', '243 web requires action again']);
});

test('a delayed alert is sent only if it lasts, and is not resolved if it was never sent', () => {
  const patient: Alert = {
    key: 'sight',
    container: null,
    title: 'nothing can be seen',
    text: '',
    delayMs: 600_000,
  };
  assert.deepEqual(runs(Array.from({ length: 9 }, () => [patient])), []);
  assert.deepEqual(runs(Array.from({ length: 30 }, (_, n) => (n < 9 ? [patient] : []))), []);
  assert.deepEqual(runs(Array.from({ length: 30 }, () => [patient])), ['10 nothing can be seen']);
});

test('a non-urgent alert is a warning, and its reminder interval doubles', () => {
  const DAY = 24 * HOUR;
  const pause: Alert = {
    key: 'paused',
    container: null,
    title: 'paused',
    text: '',
    delayMs: DAY,
    reminderMs: DAY,
  };
  let known: State['needs'] = {};
  const told: string[] = [];
  for (let day = 0; day < 60; day += 1) {
    const now = NOW + day * DAY;
    const { ledger, notices } = reconcileAlerts(known, [pause], {
      now,
      repeatMs: REPEAT,
      unsettled: new Set(),
    });
    known = ledger;
    told.push(...notices.map(({ urgency }) => `${day} ${urgency}`));
  }
  assert.deepEqual(told, ['1 warning', '2 warning', '4 warning', '8 warning', '16 warning', '32 warning']);
});

test('an alert is sent at most once per interval, whatever other alerts and the clock do', () => {
  const need = fc.record({
    key: fc.constantFrom('again a', 'down b', 'jobs c'),
    container: fc.constantFrom('web', null),
    title: fc.string(),
    text: fc.string(),
    delayMs: fc.constantFrom(0, 600_000),
  });
  const steps = fc.array(
    fc.record({
      needs: fc.uniqueArray(need, { selector: (n) => n.key }),
      passes: fc.integer({ min: -HOUR, max: HOUR }),
    }),
    { maxLength: 60 },
  );
  fc.assert(
    fc.property(steps, (list) => {
      let known: State['needs'] = {};
      let now = NOW;
      for (const { needs, passes } of list) {
        now += passes;
        const { ledger, notices } = reconcileAlerts(known, needs, {
          now,
          repeatMs: REPEAT,
          unsettled: new Set(),
        });
        for (const { key, delayMs = 0 } of needs) {
          const before = Object.hasOwn(known, key) ? known[key] : undefined;
          const said = notices.some((n) => n.key === `${key} ${now}`);
          const toldAt = before?.toldAt ?? null;
          if (toldAt !== null) assert.equal(said, now - Math.min(toldAt, now) >= REPEAT);
          else assert.equal(said, now - Math.min(before?.since ?? now, now) >= delayMs);
        }
        assert.deepEqual(Object.keys(ledger).toSorted(), needs.map((n) => n.key).toSorted());
        known = ledger;
      }
    }),
  );
});

test('the recovery of a guest replaces the resolution of its alert in the title', () => {
  const over = about('Resolved: web requires no action', { topic: 'needs-person', urgency: 'info' });
  assert.equal(
    composeMessage([about('Resolved: web is up', { topic: 'up' }), over], NOW).title,
    'Resolved: web is up',
  );
  assert.equal(composeMessage([over], NOW).title, over.title);
});

test('a template is filled, and no text can break out of its JSON', () => {
  const message = {
    ...composeMessage([about('web: a "quoted" title')], NOW),
    text: 'back\\slash\nand {{title}}',
  };
  const filled: unknown = JSON.parse(
    fillTemplate('{"msg": "{{title}}: {{text}}", "x": "{{unknown}}"}', message),
  );
  assert.deepEqual(filled, { msg: 'web: a "quoted" title: back\\slash\nand {{title}}', x: '{{unknown}}' });
  assert.equal(
    fillTemplate('{{urgency}}|{{containers}}|{{at}}', message),
    'warning|web|2026-11-22T12:00:00.000Z',
  );
  fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => {
      assert.deepEqual(JSON.parse(fillTemplate('{"a":"{{text}}"}', { ...message, text })), { a: text });
    }),
  );
});

test('a long text is cut at a character', () => {
  const message = composeMessage([about('😀'.repeat(10))], NOW);
  assert.equal(messageText(message, 5), '😀😀😀😀…');
});
