/** The title names the trouble, and the first line its step, without a look at the details. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FINDINGS } from '../../../lib/features/doctor/decide/facts.ts';
import type { Event } from '../../../lib/model/events.ts';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import { failedRunAlert } from '../../../lib/tell/notify/conditions/failed-run-alert.ts';
import { dailyCheckAlerts } from '../../../lib/tell/notify/conditions/protection-alerts.ts';
import { noticeOf } from '../../../lib/tell/notify/events/event-notices.ts';
import { titleOf } from '../../../lib/tell/notify/facts/catalogue.ts';
import { createNotice, type Alert, type Notice } from '../../../lib/tell/notify/facts/notices.ts';
import { reconcileAlerts } from '../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { isEventOpen } from '../../../lib/tell/notify/queue/bundling.ts';
import { composeMessage } from '../../../lib/tell/notify/wording/compose.ts';
import { InputError, StateError } from '../../../lib/util/errors.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../lib/util/units.ts';
import { world } from '../../support/decide/world.ts';

const { now: NOW } = world();
const FOLD = { now: NOW, repeatMs: null, unsettled: new Set<string>() };

const ofEvent = (event: Event, at = NOW): Notice => noticeOf(event, at) ?? assert.fail('no notice');
const ofAlerts = (...alerts: Alert[]): readonly Notice[] =>
  reconcileAlerts(
    {},
    alerts.map((alert) => ({ ...alert, delayMs: 0 })),
    FOLD,
  ).notices;

function linesOf(notices: readonly Notice[], now = NOW): string[] {
  const { title, text } = composeMessage(notices, now);
  return [title, ...text.split('\n')];
}

const ended = (more: Partial<Extract<Event, { kind: 'operation-ended' }>>): Notice =>
  ofEvent({
    kind: 'operation-ended',
    operation: 'op-1',
    of: 'failover',
    container: 'web',
    status: 'done',
    text: 'it runs',
    ...more,
  });
const up = (at: number): Notice =>
  ofEvent(
    { kind: 'availability', container: 'web', down: false, reason: '', since: NOW, lastedMs: 60_000 },
    at,
  );
const restarted = (name: string): Notice => ({
  ...createNotice(NOW, 'returned', 'warning', null, { kind: 'restarted', name }, `${name} restarted`),
  next: 'check the power',
});
const isBack: Notice = {
  ...createNotice(NOW, 'returned', 'info', 'web', { kind: 'node-back', name: 'pve1' }, ''),
  next: 'move back',
};
const risk = (key: string, guests: string[]): Alert => ({
  key: `ahead ${key}`,
  container: null,
  title: key,
  about: { kind: 'no-failover', guests, obstacle: key },
  text: '',
  next: 'repair it',
  reminderMs: DAY_MS,
});

for (const [error, step] of [
  [
    new StateError('it is corrupt', { dispensable: { path: '/a b', sha256: 'c0ffee' } }),
    "Run `sha256sum <'/a b' | grep -q ^c0ffee && mv '/a b' '/a b.damaged'` on pve1",
  ],
  [
    new StateError('cannot write', { cause: Object.assign(new Error('full'), { code: 'ENOSPC' }) }),
    'Free up disk space on pve1',
  ],
  [new InputError('no token', { hint: 'restore the token' }), 'Restore the token'],
  [new StateError('cannot read; check the disk'), 'On pve1, fix this error: cannot read; check the disk'],
] as const)
  test(`a run that fails with "${error.message}" names its step`, () => {
    const lines = linesOf(ofAlerts(failedRunAlert('pve1', error, { offline: [], failing: [] })));
    assert.deepEqual(lines.slice(0, 2), ['ProxWarden is failing on pve1', `→ ${step}.`]);
    assert.equal(lines.join().split(error.message).length, 2);
  });

test('a command in the text of an alert does not become its step', () => {
  const text = 'its hook has failed: run `pct destroy 903` on pve1';
  assert.deepEqual(linesOf(ofAlerts({ key: 'container web', container: 'web', text })).slice(0, 3), [
    'web requires action',
    '→ Run `proxwarden status` for the next step.',
    `Details: ${text}`,
  ]);
});

test('the title of each finding fits a lock screen', () => {
  const guests = Array.from({ length: 12 }, (_, n) => `homeassistant${n}`);
  for (const obstacle of [...Object.keys(FINDINGS), 'proof', 'backup', 'restore', 'unverified'])
    for (const state of [undefined, 'ended', 'resolved'] as const)
      assert.doesNotMatch(titleOf({ kind: 'ahead', obstacle, guests, state }) ?? '…', /…/);
});

test('risks with different causes have different titles, and a shared step stands once', () => {
  const lines = linesOf(ofAlerts(risk('backup', ['web']), risk('target', ['web'])));
  assert.deepEqual(
    lines.filter((line) => /^(no recent|Also|\s*→)/.test(line)).map((line) => line.replace(/\d\d:\d\d /, '')),
    ['no recent backup available for web (+1)', '→ Repair it.', 'Also: web would not survive a node failure'],
  );
});

test('the all-clear of a risk is news unless another one of its guests remains, and will get its own', () => {
  const follows = [
    [],
    [risk('target', ['db'])],
    [risk('quorum', ['web'])],
    [risk('target', ['web', 'db'])],
  ].map((remaining) => {
    const { ledger } = reconcileAlerts({}, [risk('backup', ['web']), ...remaining], FOLD);
    return reconcileAlerts(ledger, remaining, FOLD).notices.map((notice) => notice.about?.endedBy);
  });
  assert.deepEqual(follows, [[undefined], [undefined], [undefined], ['warning']]);
});

test('nodes that have restarted share a title, except one whose return is reported', () => {
  const all = ['pve3', 'pve1', 'pve2'].map(restarted);
  assert.deepEqual(linesOf(all.slice(0, 2)).slice(0, 2), [
    'pve1 and pve3 have restarted unexpectedly',
    '→ Check the power.',
  ]);
  assert.match(
    linesOf([...all, isBack]).join('\n'),
    /^pve2 and pve3 have restarted unexpectedly \(\+1\)[^]* pve1 is back online/,
  );
});

test('a data loss is stated before the details, although its node has returned since', () => {
  const lines = linesOf([ended({ node: 'pve2', outageMs: 60_000, lostMs: 900_000 }), isBack]);
  assert.deepEqual(lines.slice(0, 4), [
    'web is up again, on pve2 (+1)',
    '→ pve1 is back online: move back.',
    '  Do not start the old web on pve1. ProxWarden keeps it stopped.',
    'The changes of the last 15 min are missing.',
  ]);
});

test('a restart that has helped is no second event', () => {
  assert.equal(linesOf([ended({ of: 'restart' }), up(NOW + 1000)])[0], 'Resolved: web is up');
});

test('a failed failover leads its message, unless the guest has recovered long afterwards', () => {
  const titles = [MINUTE_MS, DAY_MS].map(
    (ms) => linesOf([ended({ status: 'failed' }), up(NOW + ms)], NOW + ms)[0],
  );
  assert.deepEqual(titles, ['the failover of web has FAILED (+1)', 'Resolved: web is up']);
});

test('a warning waits briefly for others, if the service is about to send it', () => {
  const [warning = isBack] = ofAlerts(risk('backup', ['web']));
  const state = { ...world().state, everyMs: 10_000, lastRunAt: NOW };
  const present = { state, running: [], now: NOW };
  assert.ok(isEventOpen(warning, present));
  for (const [notice, progress] of [
    [{ ...warning, urgency: 'urgent' }, present],
    [{ ...warning, about: { kind: 'request' } }, present],
    [warning, { ...present, now: NOW + MINUTE_MS }],
    [warning, { ...present, state: { ...state, everyMs: undefined } }],
    [warning, { ...present, state: { ...state, lastRunAt: NOW - DAY_MS } }],
  ] as const)
    assert.ok(!isEventOpen(notice, progress));
});

test('a new warning leads a message with the end of an alarm', () => {
  const alarm: Alert = { key: 'boot-hold pve1', container: null, text: '' };
  const { notices } = reconcileAlerts(
    reconcileAlerts({}, [alarm], FOLD).ledger,
    [risk('backup', ['web'])],
    FOLD,
  );
  assert.deepEqual(linesOf(notices).slice(0, 2), ['no recent backup available for web (+1)', '→ Repair it.']);
});

test('a cancellation gives no advice beside the return of its node', () => {
  const cancelled = ended({ status: 'cancelled', since: NOW, next: 'run `proxwarden failover web`' });
  assert.match(linesOf([cancelled]).join(), /proxwarden failover/);
  assert.doesNotMatch(linesOf([cancelled, isBack]).join(), /proxwarden failover/);
});

test('the warning about missing nodes lasts until the last returns, and does not repeat that about the watchdogs', () => {
  const { observation, state } = world();
  const result = { observation, state, decisions: [], problems: [], outcomes: [], findings: [] };
  const delays = (): unknown[] => dailyCheckAlerts(result, [], NOW).map(({ delayMs }) => delayMs);
  state.ahead = {
    at: NOW,
    found: [{ key: 'quorum', title: 'pve1 and pve2 are down', text: '', awaitsNode: true }],
  };
  state.returned = { 'home/pve2': { at: NOW } };
  state.silent = { 'home/pve1': { since: NOW, at: NOW } };
  assert.deepEqual(delays(), [0]);
  state.needs = reconcileAlerts({}, [{ key: 'no-spare-vote home', container: null, text: '' }], FOLD).ledger;
  assert.deepEqual(delays(), [Infinity]);
  state.silent = {};
  assert.deepEqual(delays(), []);
});

test('the warning about a missing node waits while one of its guests is down, but not for a crashed guest', () => {
  const { observation, state } = world();
  const result = { observation, state, decisions: [], problems: [], outcomes: [], findings: [] };
  const missing = { key: 'quorum', title: 'pve1 is down', text: '', awaitsNode: true } as const;
  state.ahead = { at: NOW, found: [missing, { key: 'backup', title: 'no backup', text: '' }] };
  const delays = (kind: 'silent' | 'stopped'): unknown[] => {
    const verdict = { kind: 'unhealthy', reason: '' } as const;
    const streak = { kind, since: NOW };
    state.containers['web'] = { ...emptyGuestState(), down: true, failures: 3, verdict, streak };
    return dailyCheckAlerts(result, [], NOW).map(({ delayMs }) => delayMs);
  };
  assert.deepEqual(delays('silent'), [HOUR_MS, 0]);
  assert.deepEqual(delays('stopped'), [0, 0]);
});

test('the output of a hook gives a program no remedy', () => {
  const text = 'hook before.sh exited with code 1: a stale copy is in the way; run `pct destroy 903` on pve1';
  for (const status of ['cancelled', 'failed', 'error'] as const) {
    const message = composeMessage([ended({ status, text })], NOW);
    assert.match(message.text, /stale copy/);
    assert.doesNotMatch(JSON.stringify(message.items), /903/);
  }
});
