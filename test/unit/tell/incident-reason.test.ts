/** Each rule that sends, delays or withholds a message about an outage, beside its opposite. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withFacts, type Kind } from '../../../lib/model/about.ts';
import { Operation } from '../../../lib/model/operation.ts';
import { idOf, type OwnerStep } from '../../../lib/model/owner-step.ts';
import { emptyGuestState, emptyState } from '../../../lib/model/state/empty-state.ts';
import { proxwarden } from '../../../lib/model/steps/actions.ts';
import { guestStep, onNode, toRun } from '../../../lib/model/steps/steps.ts';
import { stepOf } from '../../../lib/tell/notify/facts/items.ts';
import { createNotice, type Notice } from '../../../lib/tell/notify/facts/notices.ts';
import { applyNotice, type Incidents } from '../../../lib/tell/notify/incidents/incident.ts';
import { awaitsStep } from '../../../lib/tell/notify/incidents/news.ts';
import { reasonToSend } from '../../../lib/tell/notify/incidents/reason.ts';
import type { Standing } from '../../../lib/tell/notify/incidents/standing.ts';
import { advice, type Advice, type Step } from '../../../lib/util/advice.ts';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { draftOperation, elsewhere } from '../../support/state/fixtures.ts';

const NOW = Date.UTC(2026, 10, 22, 12);
const ago = (minutes: number): number => NOW - minutes * MINUTE_MS;

const UNLOCK = stepOf(toRun(onNode('pve1', guestStep({ vmid: 101 }, 'unlock'))), 'lock');
const MOVE = stepOf(toRun(proxwarden('failover', 'web')), 'auto');
const START = stepOf(
  advice`run ${onNode('pve1', guestStep({ vmid: 101 }, 'start'))}, or ${proxwarden('failover', 'web')}`,
  'auto',
);
const MOUNT = stepOf('make the backup storage available again', 'backup');
const NODE = stepOf(toRun(proxwarden('failover', [], { node: 'pve1' })), '', { failedNode: 'home/pve1' });

const notice = (kind: Kind, minutes: number, more: Partial<Notice> = {}): Notice => ({
  ...createNotice(ago(minutes), 'needs-person', 'urgent', 'web', withFacts({ kind: 'down' }, { kind }), ''),
  ...more,
});
/** A condition that has had this step for that many minutes. */
const asking = (step: OwnerStep, minutes = 0) => ({
  asking: notice('down', minutes, { key: `container web ${ago(minutes)}`, step }),
});
const failed = (step: OwnerStep, minutes: number) => ({ asking: notice('failed', minutes, { step }) });
const working = (minutes: number, dueIn?: number) => ({
  operation: Operation.parse({
    ...draftOperation('op', 'web', ago(minutes)),
    lease: { ...elsewhere, heartbeatAt: NOW },
  }),
  dueAt: dueIn === undefined ? undefined : ago(-dueIn),
});
const asked = (step: OwnerStep, minutes: number, given = [step]) => ({
  at: ago(minutes),
  step,
  given: given.map((each) => idOf(each) ?? ''),
});
const promised = (minutes: number, holds = 20) => ({
  at: ago(minutes),
  until: ago(minutes - holds),
  given: [],
});
const IDLE: Standing = {
  asking: undefined,
  operation: undefined,
  dueAt: undefined,
  answeredAt: undefined,
  awaited: undefined,
  unseenSince: undefined,
  isRetrying: false,
  isOutOfSight: false,
  isPaused: false,
  mayWait: true,
};
const CAUSE = { cause: notice('down', 0) };
const ANNOUNCED = {
  event: notice('failover-started', 0, { about: { kind: 'failover-started', dueAt: ago(-30) } }),
};

const CASES = [
  ['a failure is reported at once', undefined, { unseenSince: NOW }, 'first', CAUSE],
  ['that of a blocked guest waits for its step', undefined, { awaited: 'alert' }, 'soon', CAUSE],
  [
    'a step that does not come ends that wait',
    undefined,
    { awaited: 'alert' },
    'first',
    { cause: notice('down', 3) },
  ],
  ['an alarm waits for a restart', undefined, { awaited: 'start' }, 'soon', { cause: notice('down', 3) }],
  ['but not for a fourth minute', undefined, { awaited: 'start' }, 'first', { cause: notice('down', 4) }],
  ['nor for a slow stop', undefined, { awaited: 'stop' }, 'first', { cause: notice('down', 1) }],
  ['nor with rare runs', undefined, { awaited: 'start', mayWait: false }, 'first', CAUSE],
  ['a failure is news after a doubt', asked(MOUNT, 5), {}, 'first', CAUSE],
  ['it is no news after the alert about its node', asked(NODE, 5), {}, null, CAUSE],
  ['it is once that node has returned', asked(NODE, 5), {}, 'first', CAUSE, true],
  ['it is no news beside a step that was sent', asked(MOVE, 1), asking(MOVE, 1), null, CAUSE],
  [
    'two copies are news in a pause',
    asked(MOVE, 1),
    { ...asking({ ...UNLOCK, risksData: true }), isPaused: true },
    'step',
  ],
  ['an incident without an update has no message', undefined, {}, null],
  ['a step follows a promise at once', promised(0), asking(MOUNT), 'step'],
  ['a part of the last step is no news', asked(START, 9), asking(MOVE, 5), null],
  ['it is with another cause', asked(START, 9), asking({ ...MOVE, cause: 'cooldown' }), 'step'],
  ['a further command is', asked(MOVE, 9), asking(START), 'step'],
  ['the same step is no news', asked(MOVE, 60), asking(MOVE, 60), null],
  [
    'the same step is news after the owner has acted',
    asked(MOVE, 60),
    { ...asking(MOVE, 60), answeredAt: ago(5) },
    'step',
  ],
  ['a reminder repeats the step', asked(MOVE, 240), asking(MOVE, 240), 'reminder', { remindedAt: NOW }],
  ['a reminder keeps its distance', asked(MOVE, 1), asking(MOVE, 1), 'soon', { remindedAt: NOW }],
  [
    'a loss of data waits for nothing',
    asked(MOVE, 1),
    asking({ ...MOVE, risksData: true }),
    'reminder',
    { remindedAt: NOW },
  ],
  ['another step waits for two minutes', asked(MOVE, 2), asking(UNLOCK), 'soon'],
  ['another step follows after them', asked(MOVE, 3), asking(UNLOCK), 'step'],
  ['with rare runs, nothing waits', asked(MOVE, 0), { ...asking(MOUNT), mayWait: false }, 'step'],
  ['a failed node waits for nothing', asked(MOVE, 0), asking(NODE), 'node'],
  ['another step about the same node waits', asked(NODE, 1), asking({ ...UNLOCK, node: NODE.node }), 'soon'],
  ['a step without a command must last', asked(MOVE, 9), asking(MOUNT, 2), null],
  ['a step without a command has lasted', asked(MOVE, 9), asking(MOUNT, 3), 'step'],
  ['the step of a failed operation must last', asked(MOVE, 9), failed(UNLOCK, 2), null],
  ['the step of a failed operation has lasted', asked(MOVE, 9), failed(UNLOCK, 3), 'step'],
  ['a step that returns must last', asked(MOUNT, 9, [MOVE, MOUNT]), asking(MOVE, 2), null],
  ['a step that returns has lasted', asked(MOUNT, 9, [MOVE, MOUNT]), asking(MOVE, 3), 'step'],
  ['the second return must last longer', asked(MOVE, 9, [MOVE, MOUNT, MOVE]), asking(MOUNT, 8), null],
  ['the second return has lasted', asked(MOVE, 20, [MOVE, MOUNT, MOVE]), asking(MOUNT, 9), 'step'],
  ['a pause has no news', asked(MOVE, 9), { ...asking(UNLOCK, 5), isPaused: true }, null],
  ['a failed node is news in a pause', asked(MOVE, 9), { ...asking(NODE), isPaused: true }, 'node'],
  [
    'a failed operation waits for the next poll',
    promised(5),
    { ...failed(MOVE, 1), unseenSince: ago(1) },
    'soon',
  ],
  [
    'a poll that does not come ends that wait',
    promised(5),
    { ...failed(MOVE, 3), unseenSince: ago(3) },
    'step',
  ],
  ['a short recovery withdraws no step', asked(MOUNT, 9), working(2, 1), null],
  ['a recovery that lasts withdraws it', asked(MOUNT, 9), working(3, 1), 'withdrawn'],
  ['a long recovery withdraws it at once', asked(MOUNT, 9), working(0, 30), 'withdrawn', ANNOUNCED],
  ['a retry withdraws nothing', asked(MOVE, 9), { ...working(5, 30), isRetrying: true }, null, ANNOUNCED],
  [
    'the return of the node withdraws its step',
    asked(NODE, 9),
    { ...working(3), isRetrying: true },
    'withdrawn',
    {},
    true,
  ],
  [
    'the command of the owner holds for 20 minutes',
    asked(NODE, 30),
    { ...working(19), answeredAt: ago(19) },
    null,
  ],
  ['after them it is followed up', asked(NODE, 30), { ...working(20), answeredAt: ago(20) }, 'withdrawn'],
  ['a time within the tolerance is no news', promised(5), working(0, 25), null],
  ['a later time is', promised(5), working(0, 26), 'postponed'],
  ['a promise holds', promised(19), working(5), null],
  ['a promise has passed', promised(20), working(5), 'overdue'],
  ['a named time has some tolerance', promised(49, 40), working(49, -9), null],
  ['a named time has passed', promised(50, 40), working(50, -10), 'overdue'],
  ['the follow-ups become rarer', promised(49), working(99, -59), null],
  ['the next follow-up is due', promised(50), working(100, -60), 'overdue'],
  [
    'an operation that is out of sight promises nothing',
    promised(30),
    { ...working(30), isOutOfSight: true },
    null,
  ],
  ['without an operation, a condition follows up', promised(30), {}, null],
] as const;

for (const [title, last, standing, expected, incident = {}, hasNodeReturned = false] of CASES)
  test(title, () => {
    const reason = reasonToSend({
      incident: { sent: {}, ...incident },
      standing: { ...IDLE, ...standing },
      last,
      hasNodeReturned,
      now: NOW,
    });
    assert.equal(reason, expected);
  });

test('the identity of a step includes its nodes, but not its words or figures', () => {
  const id = (next: Advice | Step, subjects: string[] = []) =>
    idOf(stepOf(advice`${next}`, 'target', { subjects }));
  assert.equal(id('free 3 GiB', ['home/pve2']), id('delete 4 GiB', ['home/pve2']));
  assert.notEqual(id('free 3 GiB', ['home/pve2']), id('free 3 GiB', ['home/pve3']));
  assert.notEqual(
    id(onNode('pve1', guestStep({ vmid: 101 }, 'unlock'))),
    id(onNode('pve2', guestStep({ vmid: 101 }, 'unlock'))),
  );
  assert.notEqual(
    id(proxwarden('failover', [], { node: 'pve1' })),
    id(proxwarden('failover', [], { node: 'pve2' })),
  );
  assert.equal(
    id(proxwarden('failover', 'web', { 'accept-data-loss': '5h' })),
    id(proxwarden('failover', 'web', { 'accept-data-loss': '6h' })),
  );
});

test('the reminder of a leftover does not pass for a step that another outbox has delivered', () => {
  const state = emptyState();
  state.containers['web'] = { ...emptyGuestState(), down: true };
  const incidents: Incidents = { web: { sent: {} } };
  applyNotice(incidents, notice('down', 1, { key: `container web ${ago(1)}` }), state);
  assert.equal(incidents['web']?.alertedAt, ago(1));
  applyNotice(incidents, notice('down', 0, { key: `space web ${NOW}` }), state);
  assert.equal(incidents['web']?.alertedAt, ago(1));
});

test('the all-clear replaces the end of an automatic attempt, but not the answer to a command', () => {
  const state = emptyState();
  state.containers['web'] = { ...emptyGuestState(), down: true, verdict: { kind: 'healthy', reason: '' } };
  const roleOf = (more: Partial<Notice>, incidents: Incidents = { web: { sent: {} } }) =>
    applyNotice(incidents, notice('failed', 0, { topic: 'failover', step: MOVE, ...more }), state);
  assert.deepEqual([roleOf({}), roleOf({ isAnswer: true }), roleOf({}, {})], ['event', 'own', 'own']);
});

test('other advice waits for two minutes after the step that its message would repeat', () => {
  const state = { ...emptyState(), recentRuns: [ago(3), ago(2), ago(1), NOW] };
  const phone = {
    name: 'phone',
    topics: ['down', 'up', 'failover', 'needs-person'],
    via: { kind: 'proxmox' },
  } as const;
  const waits = (minutes: number, more: Partial<Notice>): boolean =>
    awaitsStep(
      notice('node-back', 0, { container: 'db', urgency: 'info', ...more }),
      { web: { ...asking(MOVE, 9), polledAt: NOW, sent: { phone: asked(MOVE, minutes) } } },
      phone,
      { state, running: [], now: NOW },
    );
  const next = advice`run ${proxwarden('failback', 'db')}`;
  assert.deepEqual(
    [waits(1, { next }), waits(3, { next }), waits(1, {}), waits(1, { next, urgency: 'urgent' })],
    [true, false, false, false],
  );
});

test('a finding without advice is no further alarm, but one with advice is', () => {
  const state = emptyState();
  state.containers['web'] = { ...emptyGuestState(), down: true };
  const roleWith = (more: Partial<Notice>) =>
    applyNotice({ web: { sent: {} } }, notice('down', 0, { key: `container web ${NOW}`, ...more }), state);
  assert.deepEqual([roleWith({}), roleWith({ next: advice`unlock it` })], ['aside', 'own']);
});
