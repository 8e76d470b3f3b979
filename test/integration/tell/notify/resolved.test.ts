import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyGuestState, emptyState } from '../../../../lib/model/state/empty-state.ts';
import type { State } from '../../../../lib/model/state/state.ts';
import { noticeOf } from '../../../../lib/tell/notify/events/event-notices.ts';
import type { Notice } from '../../../../lib/tell/notify/facts/notices.ts';
import { reconcileAlerts } from '../../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { resolutionOf, withDownGuests } from '../../../../lib/tell/notify/ledger/resolved.ts';
import { composeMessage } from '../../../../lib/tell/notify/wording/compose.ts';
import { NOW } from './about.ts';

/** The notices when these alerts have ended. `up`: the healthy guests and online nodes. */
function resolve(
  alerts: readonly (readonly [key: string, container: string | null, title: string])[],
  up: readonly string[],
): readonly Notice[] {
  const known: State['needs'] = Object.fromEntries(
    alerts.map(([key, container, title]) => [key, { since: 0, toldAt: 0, container, title, text: '' }]),
  );
  return reconcileAlerts(known, [], { now: NOW, repeatMs: null, unsettled: new Set(), up: new Set(up) })
    .notices;
}

test('each alert of release 1eb28490 is resolved at normal priority with what is true now', () => {
  const notices = resolve(
    [
      ['container dns', 'dns', 'dns needs you'],
      ['stopped-by-hand web', 'web', 'web is stopped by hand'],
      ['again db', 'db', 'db goes down again and again'],
      ['sight', null, "ProxWarden can't look after your services"],
      ['off home/pve1', null, 'node pve1 is off'],
      ['paused', null, 'nothing is protected'],
      ['maintenance db', 'db', 'db is in maintenance'],
      ['maintenance home/pve2', null, 'node home/pve2 is in maintenance'],
      ['maintenance mode home/pve3', null, 'node pve3 is in maintenance mode'],
      ['ahead quorum', null, 'dns would not be failed over if its node died now'],
      ['inventory a 3bbd5a8bcadf', null, 'the inventory is gone'],
    ],
    ['dns', 'web', 'db', 'home/pve1'],
  );
  assert.deepEqual(new Set(notices.map(({ urgency }) => urgency)), new Set(['info']));
  assert.deepEqual(
    notices.map(({ title }) => title),
    [
      'Resolved: dns is up',
      'Resolved: web is up',
      'Resolved: db is stable',
      'Resolved: ProxWarden is working normally',
      'pve1 is back online',
      'Resolved: ProxWarden is no longer paused',
      'Resolved: db is out of maintenance',
      'Resolved: node pve2 is out of maintenance',
      'Resolved: node pve3 is out of maintenance mode',
      'Resolved: the risk to your guests is gone',
      'Resolved: the inventory is valid',
    ],
  );
  assert.equal(notices[4]?.next, undefined, 'no guest has left pve1');
});

test('a guest or node that was stopped or removed is not called up', () => {
  assert.deepEqual(
    resolve(
      [
        ['container dns', 'dns', 'dns needs you'],
        ['off home/pve1', null, 'node pve1 is off'],
      ],
      [],
    ).map(({ title }) => title),
    ['Resolved: dns requires no action', 'Resolved: node pve1 requires no action'],
  );
});

test('guests that recover together share a title, and each has its downtime', () => {
  const up = (container: string, lastedMs: number): Notice[] => {
    const event = { kind: 'availability', container, down: false, reason: '', lastedMs } as const;
    const notice = noticeOf({ ...event, since: NOW - 3_600_000 }, NOW);
    return notice === null ? [] : [notice];
  };
  const { title, text } = composeMessage([...up('dns', 631_000), ...up('web', 65_000)], NOW);
  assert.equal(title, 'Resolved: dns and web are up');
  assert.match(text, /\ndns was down for 11 min \(from 11:00\)\.\nweb was down for 2 min \(from 11:00\)\.$/);
  const same = composeMessage([...up('dns', 110_000), ...up('web', 65_000)], NOW);
  assert.equal(same.text, 'Nothing to do.\nDowntime: 2 min (from 11:00).');
});

test('regained quorum is no all-clear while a node is offline, even if another has just returned', () => {
  const present = { up: new Set<string>(), open: [], down: [], movedAt: new Map([['web', 2]]) };
  const titleWith = (hasNodeReturned: boolean, hasOfflineNode: boolean) =>
    resolutionOf(
      'sight',
      { since: 1, toldAt: 1, container: null, title: '', text: '' },
      { ...present, hasNodeReturned, offlineNodes: hasOfflineNode ? ['pve1'] : [] },
    )?.title;
  assert.equal(titleWith(true, true), 'ProxWarden is monitoring again');
  assert.equal(titleWith(false, true), 'ProxWarden is monitoring again');
  assert.equal(titleWith(true, false), 'Resolved: ProxWarden is working normally');
});

test('ProxWarden is not working normally while a node is offline or does not respond', () => {
  const present = { up: new Set<string>(), open: [], down: [], movedAt: new Map(), hasNodeReturned: false };
  const need = { since: 1, toldAt: 1, container: null, title: '', text: '' };
  for (const nodes of [{ offlineNodes: ['pve1'] }, { silentNodes: ['pve1'] }]) {
    const { title, text = '' } = resolutionOf('sight', need, { ...present, ...nodes }) ?? {};
    assert.deepEqual([title, text.includes('pve1')], ['ProxWarden is monitoring again', true]);
  }
});

test('in a mutual pair, the end of a daily warning is no all-clear', () => {
  const known = { 'ahead backup': { since: 0, toldAt: 0, container: null, title: 'no backup', text: '' } };
  const { notices } = reconcileAlerts(known, [], {
    now: NOW,
    repeatMs: null,
    unsettled: new Set(),
    hasPeer: true,
  });
  assert.equal(notices[0]?.title, 'Fixed: no recent backup available for your guests');
});

test('the end of a backup warning does not claim that its job is repaired', () => {
  const text = 'the newest usable backup is 2 d old; no backup job includes the guest';
  const need = { since: 0, toldAt: 0, container: null, title: 'at risk', text, next: 'back it up' };
  const [notice] = reconcileAlerts({ 'ahead backup': need }, [], {
    now: NOW,
    repeatMs: null,
    unsettled: new Set(),
  }).notices;
  assert.doesNotMatch(notice?.text ?? 'job', /job/);
});

test('a repaired job gets an all-clear, unless the guest has moved', () => {
  const known = { 'jobs web': { since: 0, toldAt: 1, container: 'web', title: 'missed', text: '' } };
  const endedBy = (at: number): unknown[] =>
    reconcileAlerts(known, [], {
      now: NOW,
      repeatMs: null,
      unsettled: new Set(),
      movedAt: new Map([['web', at]]),
    }).notices.map((notice) => notice.about?.endedBy);
  assert.deepEqual([endedBy(0), endedBy(2)], [[undefined], ['failover']]);
});

test('a warning that ends without a repair gets no all-clear', () => {
  const about = { kind: 'no-failover' as const, guests: ['web'], obstacle: 'backup' };
  const known = { 'ahead backup': { since: 0, toldAt: 0, container: null, title: 'a', text: '', about } };
  const present = { now: NOW, repeatMs: null, unsettled: new Set<string>() };
  const [unchecked] = reconcileAlerts(known, [], { ...present, checked: new Set(['db']) }).notices;
  assert.deepEqual(
    [unchecked?.title, unchecked?.text],
    ['web is not protected', 'no longer checked: no recent backup available for web'],
  );
  for (const key of ['unsaved web', 'uncopied web'] as const) {
    const { notices } = reconcileAlerts(known, [{ key, container: 'web', text: '' }], present);
    assert.equal(notices.at(-1)?.about?.endedBy, 'warning');
  }
});

test('the end of an alert calls unhealthy only the guests that are down at its delivery', () => {
  const known = { 'boot-hold pve1': { since: 0, toldAt: 0, container: null, title: 'held', text: '' } };
  const guests = [
    ['booting', false, 'unhealthy'],
    ['unseen', true, 'inconclusive'],
    ['recovered', true, 'healthy'],
    ['web', true, 'unhealthy'],
  ] as const;
  const present = {
    now: NOW,
    repeatMs: null,
    unsettled: new Set<string>(),
    down: guests.map(([name]) => name),
  };
  const [end = assert.fail()] = reconcileAlerts(known, [], present).notices;
  const state = emptyState();
  const texts = guests.map(([name, down, kind]) => {
    state.containers[name] = { ...emptyGuestState(), down, verdict: { kind, reason: '' } };
    return withDownGuests(end, state).text;
  });
  assert.deepEqual([end.title, texts], ['the boot hold of pve1 has ended', ['', '', '', 'not healthy: web']]);
});
