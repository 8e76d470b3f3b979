/** What the owner is sent about the guests of a failed node. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RunResult } from '../../../lib/act/check-and-failover.ts';
import { decisionEntry, stopAt, until, waitGate } from '../../../lib/decide/gate.ts';
import { expectedArrivals } from '../../../lib/decide/times/forecast.ts';
import { Operation } from '../../../lib/model/operation.ts';
import { alertsOf } from '../../../lib/tell/notify/conditions/alerts.ts';
import { noticeOf } from '../../../lib/tell/notify/events/event-notices.ts';
import type { Message } from '../../../lib/tell/notify/facts/message.ts';
import type { Progress } from '../../../lib/tell/notify/facts/progress.ts';
import { reconcileAlerts } from '../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { atDelivery } from '../../../lib/tell/notify/wording/at-delivery.ts';
import { composeMessage } from '../../../lib/tell/notify/wording/compose.ts';
import { dueWorld, world, type World } from '../../support/decide/world.ts';
import { draftOperation, elsewhere } from '../../support/state/fixtures.ts';

function resultOf(w: World): RunResult {
  const { observation, state } = w;
  return { observation, state, decisions: w.decisions(), problems: [], outcomes: [], findings: [] };
}

/** The message of the run in which dns counts as down. Its alerts are stored. */
function sent(w: World): Message {
  const { state, inventory, now } = w;
  const fold = { now, repeatMs: null, unsettled: new Set<string>() };
  const { ledger, notices } = reconcileAlerts(state.needs, alertsOf(resultOf(w), inventory, now), fold);
  state.needs = ledger;
  const event = { kind: 'availability', container: 'dns', down: true, reason: '' } as const;
  const down = noticeOf({ ...event, since: null, lastedMs: null }, now) ?? assert.fail('no notice');
  return composeMessage([down, ...notices], now);
}

const outage = (auto = false): World =>
  world()
    .entry('dns', { failover: { auto } })
    .but(({ fences }) => void (fences['pve1'] = [{ driver: 'manual', validMs: 600_000 }]))
    .dies('pve1')
    .failed();

for (const auto of [false, true])
  test(`without a backup, the alert still begins with the node (auto: ${auto})`, () => {
    const { title, text, items = [] } = sent(outage(auto).but((w) => void w.observation.backups.splice(0)));
    assert.equal(title, 'pve1 is down, with its guest dns');
    assert.match(text, /^→ Check the (power and )?network cable of pve1/);
    assert.ok(items.some(({ condition, subject }) => condition === 'node-down' && subject === 'home/pve1'));
  });

test('the return of the backups is reported, with the failover that it allows', () => {
  const w = outage();
  const backups = w.observation.backups.splice(0);
  assert.match(sent(w).text, /^No failover is possible now\.$/m);
  w.observation.backups.push(...backups);
  const { text, items } = sent(w);
  assert.match(text, /the backup storage is back/);
  assert.equal(items?.flatMap(({ remedies }) => remedies)[0]?.kind, 'fail-over');
});

test('a slow poll just after quorum has returned does not say that no failover is possible', () => {
  const w = outage().but(({ observation, state, now }) => {
    state.needs['sight'] = {
      since: now,
      toldAt: now,
      container: null,
      title: '',
      text: '',
      parts: ['home/pve1'],
    };
    for (const view of Object.values(observation.clusters)) view.at -= 11_000;
  });
  const alert = alertsOf(resultOf(w), w.inventory, w.now).find(({ key }) => key === 'container dns');
  assert.match(alert?.text ?? '', /the last poll is 11 s old/);
  assert.equal(alert?.delayMs, 120_000);
});

test('a clean shutdown is called that, unless a fence has caused it', () => {
  const shutDown = (): World =>
    outage().but(({ state, now }) => {
      const at = now - 3_600_000;
      state.nodeStops['home/pve1'] = { startedAt: at, endedAt: at, seenAt: at, downAt: at, backAt: null };
    });
  const { title, text } = sent(shutDown());
  assert.equal(title, 'pve1 was shut down, with its guest dns');
  assert.match(text, /^→ Power on pve1\.[^]*`proxwarden maintenance --node pve1 /);
  const fenced = shutDown().but(({ state, now }) => {
    state.fenced['home/pve1'] = { at: now - 3_600_000, othersOnline: [] };
  });
  assert.equal(sent(fenced).title, 'pve1 is down, with its guest dns');
});

test('with automatic failover, the alarm says what happens next, and when', () => {
  const w = dueWorld();
  const { state, now } = w;
  const event = { kind: 'availability', container: 'dns', down: true, reason: 'silent' } as const;
  const down = noticeOf({ ...event, since: null, lastedMs: null }, now) ?? assert.fail('no notice');
  const textWith = (more: Partial<Progress>): string =>
    composeMessage(atDelivery([down], { state, now, running: [], ...more }), now).text;

  const op = Operation.parse({
    ...draftOperation('op-1', 'dns', now),
    lease: { ...elsewhere, heartbeatAt: now },
  });
  op.data.outlook = { upInMs: 180_000, downMs: 180_000, isLong: false, behind: [] };
  assert.match(textWith({ running: [op] }), /^Nothing to do\.\n.*failing it over now.*back at about \d\d:03/);

  const waiting = stopAt(w.decides(), 'wait', waitGate('proof', 'its watchdog expires in 40 s', 'wait'));
  const decisions = new Map([['dns', waiting]]);
  assert.match(textWith({ decisions }), /^→ Run `proxwarden status`/);
  const [key, signature] = decisionEntry(waiting);
  state.told[key] = signature;
  assert.match(
    textWith({ decisions }),
    /^Nothing to do\.\nUnless pve1 returns.*after the wait[^]*expires in 40 s/,
  );

  decisions.set(
    'dns',
    stopAt(w.decides(), 'wait', until(now + 120_000, waitGate('proof', 'evidence', 'wait'))),
  );
  assert.match(textWith({ decisions }), /ProxWarden fails the guest over at about \d\d:02\.$/);
});

test('a command that accepts an old backup comes with its data loss', () => {
  const { text } = sent(
    outage().but(({ observation }) => {
      for (const backup of observation.backups) backup.at -= 72 * 3_600_000;
    }),
  );
  assert.match(text, /--accept-data-loss.*\nA failover loses the changes since [\d-]+ [\d:]+ \(3 d/);
});

test('a reminder counts from the start of the outage', () => {
  const w = outage();
  Object.assign(w.state.containers['dns'] ?? assert.fail('no record'), {
    down: true,
    lastHealthyAt: w.now - 7_200_000,
  });
  sent(w);
  w.now += 4 * 3_600_000;
  assert.match(sent(w).text, /Open for 6 h/);
});

test('a failover is no longer promised once its node has returned', () => {
  const w = dueWorld().record('dns', { current: dueWorld().decides().current });
  const { state, now } = w;
  const op = Operation.parse({
    ...draftOperation('op-1', 'web', now),
    action: w.decides().action,
    lease: { ...elsewhere, heartbeatAt: now },
  });
  op.data.outlook = { upInMs: 1, downMs: 1, isLong: true, behind: [{ container: 'dns', upInMs: 2 }] };
  assert.ok(expectedArrivals([op], state).has('dns'));
  state.lastSeenOnline['home/pve1'] = now + 60_000;
  assert.ok(!expectedArrivals([op], state).has('dns'));
});

test('a doubt about a guest is reported only if it lasts, and not while its node is booting', () => {
  const delayOf = (uptimeSeconds: number): number | undefined => {
    const w = world().failed('dns', 30);
    w.record('dns', { verdict: { kind: 'inconclusive', reason: 'no response' } });
    w.node('pve1').uptimeSeconds = uptimeSeconds;
    return alertsOf(resultOf(w), w.inventory, w.now).find(({ key }) => key === 'down dns')?.delayMs;
  };
  assert.deepEqual([delayOf(3600), delayOf(60)], [45_000, undefined]);
});

test('an operation on a guest does not end the alert about its copies', () => {
  const w = world();
  w.record('dns', { current: w.decides().current, verdict: { kind: 'healthy', reason: '' } });
  const need = { since: 0, toldAt: 0, container: 'dns', title: '', text: '', isAboutCopies: true } as const;
  w.state.needs['container dns'] = need;
  const openWith = (busy: [string, string][]): unknown[] =>
    alertsOf({ ...resultOf(w), busy: new Map(busy) }, w.inventory, w.now).map(({ isUnknown }) => isUnknown);
  assert.deepEqual([openWith([['dns', 'op-1']]), openWith([])], [[true], []]);
});
