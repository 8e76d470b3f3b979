/** The titles of the catalogue, and the shape of a message. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoredAbout } from '../../../lib/model/about.ts';
import { CONDITION_KINDS } from '../../../lib/model/conditions.ts';
import type { Event } from '../../../lib/model/events.ts';
import { INTERNAL } from '../../../lib/model/internal.ts';
import { proxwarden } from '../../../lib/model/steps/actions.ts';
import { onNode, toRun } from '../../../lib/model/steps/steps.ts';
import { noticeOf } from '../../../lib/tell/notify/events/event-notices.ts';
import { titleOf, WORDINGS } from '../../../lib/tell/notify/facts/catalogue.ts';
import { withHost } from '../../../lib/tell/notify/facts/message.ts';
import { Notice, type Alert } from '../../../lib/tell/notify/facts/notices.ts';
import { reconcileAlerts } from '../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { composeMessage, type OpenAlert } from '../../../lib/tell/notify/wording/compose.ts';
import { joinAdvice, type Step } from '../../../lib/util/advice.ts';
import { HOUR_MS } from '../../../lib/util/units.ts';

const NOW = Date.UTC(2026, 10, 22, 12);
const FOLD = { now: NOW, repeatMs: null, unsettled: new Set<string>() };

const ofEvent = (event: Event, at = NOW): Notice => noticeOf(event, at) ?? assert.fail('no notice');
const ofAlert = (alert: Alert): Notice =>
  reconcileAlerts({}, [alert], FOLD).notices[0] ?? assert.fail('no notice');
const down = (container: string): Notice =>
  ofEvent({ kind: 'availability', container, down: true, reason: 'refused', since: null, lastedMs: null });
const moved = (container: string, more: Partial<Extract<Event, { kind: 'operation-ended' }>> = {}): Notice =>
  ofEvent(
    {
      kind: 'operation-ended',
      operation: container,
      of: 'failover',
      container,
      status: 'done',
      text: `${container} is running`,
      node: 'pve2',
      outageMs: 197_000,
      lostMs: 900_000,
      [INTERNAL]: { statusLabel: 'done', warnings: [] },
      ...more,
    },
    NOW + 1000,
  );
function linesOf(notices: readonly Notice[], open: readonly OpenAlert[] = []): string[] {
  const { title, text } = composeMessage(notices, NOW, open);
  return [title, ...text.split('\n')];
}

test('a downtime whose start was not seen is stated as an upper limit', () => {
  const uncountedMs = 3_600_000;
  assert.match(linesOf([moved('web', { uncountedMs })]).join(), /web was down for up to 1 h 4 min/);
  const up = ofEvent({
    kind: 'availability',
    container: 'web',
    down: false,
    reason: '',
    since: NOW,
    lastedMs: 60_000,
    uncountedMs,
  });
  assert.match(up.text, /^Downtime: up to 1 h 1 min/);
});

test('every title fits a lock screen without being cut, however many guests it is about', () => {
  const many = Array.from({ length: 12 }, (_, n) => `homeassistant${n}`);
  for (const guests of [['web'], many]) {
    for (const kind of Object.keys(WORDINGS)) {
      const about = StoredAbout.parse({ kind, guests, name: 'home/pve1', to: 'pve2' });
      assert.match(titleOf(about ?? assert.fail(kind)), /^[^…]{1,50}$/);
    }
    for (const kind of CONDITION_KINDS)
      assert.match(titleOf({ kind, guests, name: 'home/pve1', state: 'resolved' }), /^Resolved: [^…]{1,40}$/);
  }
});

test('an outage and its obstacle form one event, which begins with what to do', () => {
  const blocked = (container: string): Notice =>
    ofAlert({
      key: `container ${container}`,
      container,
      about: { kind: 'down' },
      text: 'automatic failover is off',
      next: toRun(proxwarden('failover', container)),
    });
  assert.deepEqual(linesOf([down('web'), down('db'), blocked('web'), blocked('db')]), [
    'web and db are down',
    '→ Run `proxwarden failover web db`.',
    'Details: refused; automatic failover is off',
  ]);
});

test('a failover states once what its guests share, and then what differs', () => {
  const arrived = (name: string, lostMs: number, notes: string[] = []): Notice =>
    moved(name, {
      lostMs,
      backupAt: NOW - lostMs,
      [INTERNAL]: { statusLabel: 'done', copy: `CT ${name.length}`, notes },
    });
  assert.deepEqual(
    linesOf([arrived('db', 15 * HOUR_MS), arrived('web', 14.5 * HOUR_MS, ['the copy lacks dev0'])]),
    [
      'db and web are up again, on pve2',
      'Nothing to do.',
      'The changes since yesterday 21:00 (15 h) are missing.',
      'db is now CT 2, and was down for 4 min.',
      'web is now CT 3, and was down for 4 min.',
      'Details: web: the copy lacks dev0',
    ],
  );
  assert.deepEqual(linesOf([arrived('db', 15 * HOUR_MS), arrived('web', HOUR_MS)]).slice(2), [
    'db is now CT 2, was down for 4 min, and lacks the changes since yesterday 21:00 (15 h).',
    'web is now CT 3, was down for 4 min, and lacks the changes since 11:00 (1 h).',
  ]);
  assert.equal(linesOf([moved('db', { node: 'pve3' }), moved('web')])[0], 'db and web are up again');
});

test('a copy from a backup that was made after the failure is not said to lack changes', () => {
  const arrived = (name: string, lostMs: number): Notice => moved(name, { lostMs, backupAt: NOW - lostMs });
  assert.doesNotMatch(linesOf([arrived('db', 0)]).join('\n'), /changes/);
  assert.deepEqual(linesOf([arrived('db', 0), arrived('web', 30_000)]).slice(2, 4), [
    'db was down for 4 min.',
    'web was down for 4 min, and lacks the changes since 11:59 (30 s).',
  ]);
});

test('a copy that is not running is not called up', () => {
  assert.equal(linesOf([moved('web', { isStopped: true })])[0], 'web has moved to pve2');
});

test('an outage that has ended neither leads a message nor sets its urgency', () => {
  const { title, urgency, items = [] } = composeMessage([down('web'), moved('web')], NOW);
  assert.deepEqual([title, urgency], ['web is up again, on pve2', 'info']);
  assert.deepEqual(
    items.map(({ condition }) => condition),
    ['guest-down', 'failover-done'],
  );
  assert.equal(linesOf([down('db'), down('web'), moved('web')])[0], 'db is down (+1)');
});

test('good news does not say that there is nothing to do while another alert needs an action', () => {
  const off = ofAlert({
    key: 'off home/pve1',
    container: null,
    text: '',
    next: 'repair it',
    isHarmless: true,
  });
  assert.deepEqual(linesOf([moved('web'), off]).slice(0, 2), [
    'web is up again, on pve2 (+1)',
    '→ pve1 is powered off: repair it.',
  ]);
  const open = [{ title: 'db is down', next: 'run `pct start 102` on pve2' }, { title: 'pve3 is down' }];
  assert.deepEqual(
    [open, open.slice(1)].map((alerts) => linesOf([moved('web')], alerts)[1]),
    [
      '→ Still open (1 of 2): db is down; run `pct start 102` on pve2.',
      '→ Still open: pve3 is down; run `proxwarden status` for the next step.',
    ],
  );
});

test('an alarm without advice still begins with a step, which its items list', () => {
  const { text, items } = composeMessage([down('web')], NOW);
  assert.match(text, /^→ Run `proxwarden status`/);
  assert.deepEqual(items?.[0]?.remedies, [{ kind: 'run', command: 'proxwarden status' }]);
});

test('a notice of another release is shown with its stored title', () => {
  const title = 'web has a title that is too long for the lock screen of a phone';
  for (const about of [undefined, { kind: 'of-a-later-release' }, { kind: 'down', state: 'new' }]) {
    const [shown, , ...rest] = linesOf([Notice.parse({ ...down('web'), title, about })]);
    assert.deepEqual(
      [shown, ...rest],
      ['web has a title that is too long for the lock…', title, 'Details: refused'],
    );
  }
});

test('on all nodes, a command is not sent to the node that is to be powered off', () => {
  const lastLine = (steps: Step[], runsOnAllNodes: boolean): string | undefined => {
    const alert = {
      key: 'container web',
      container: 'web',
      text: '',
      next: joinAdvice(steps, ', '),
    } as const;
    return withHost(composeMessage([ofAlert(alert)], NOW), 'pve3', runsOnAllNodes, 'anna').text.split(
      '\n',
    )[1];
  };
  const move = { ...proxwarden('failover', [], { node: 'pve1' }), subject: 'home/pve1' };
  const off = (node: string): Step => ({
    harm: 'power-off',
    byHand: `unplug ${node}`,
    subject: `home/${node}`,
  });
  const ack = proxwarden('ack', 'web');
  assert.equal(lastLine([move], true), 'Run proxwarden on a node other than pve1.');
  assert.equal(
    lastLine([move, off('pve1'), off('pve2')], true),
    'Run proxwarden on a node other than pve1 and pve2.',
  );
  assert.equal(lastLine([off('pve2'), off('pve3'), ack], true), undefined);
  assert.equal(lastLine([ack], true), undefined);
  assert.equal(lastLine([ack], false), 'Run proxwarden on the host pve3 as anna.');
  assert.equal(lastLine([onNode('pve2', ack)], false), undefined);
});

test('stored facts open with their kind, and without those of another', () => {
  const stored = [
    { kind: 'down', name: 'pve1', recovery: 'wait', dueAt: 1, omitted: ['refused'] },
    {
      kind: 'node-down',
      name: 'home/pve1',
      others: ['db'],
      obstacle: 'backup',
      lostMs: 1,
      backupAt: 2,
      isUpTo: true,
    },
    { kind: 'up', state: 'resolved', downMs: 1, downSince: 2, isUpTo: false, wasUrgent: true },
    {
      kind: 'failed-back',
      to: 'pve1',
      copy: 'CT 101',
      archive: 'nas:a',
      downMs: 1,
      pending: ['db'],
      dueAt: 2,
    },
    { kind: 'cancelled', name: 'failover', obstacle: 'failure', recovery: 'wait' },
    { kind: 'node-back', name: 'pve1', copy: 'CT 101', hasLostChanges: true, failbackMs: 1 },
    { kind: 'ahead', guests: ['web'], obstacle: 'backup', state: 'unknown', since: 1 },
  ];
  for (const about of stored) assert.deepEqual(StoredAbout.parse(about), about);
  assert.deepEqual(StoredAbout.parse({ kind: 'paused', lostMs: 1 }), { kind: 'paused' });
});
