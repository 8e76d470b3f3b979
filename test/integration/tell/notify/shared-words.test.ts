/** A message about several guests states once what they have in common. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { INTERNAL } from '../../../../lib/model/internal.ts';
import { proxwarden } from '../../../../lib/model/steps/actions.ts';
import { noticeOf } from '../../../../lib/tell/notify/events/event-notices.ts';
import type { Notice } from '../../../../lib/tell/notify/facts/notices.ts';
import { composeMessage } from '../../../../lib/tell/notify/wording/compose.ts';
import { advice, textOf, type Advice } from '../../../../lib/util/advice.ts';
import { EVENTS } from '../events.ts';
import { NOW } from './about.ts';

function down(container: string, isNodeOffline: boolean): Notice {
  const reason = `${isNodeOffline ? 'node pve1 is offline' : 'its disk is full'}; http://${container}/: no response`;
  return (
    noticeOf({ ...EVENTS.availability, container, reason, [INTERNAL]: { isNodeOffline } }, NOW) ??
    assert.fail()
  );
}

for (const isNodeOffline of [true, false])
  test(`the checks of guests on an ${isNodeOffline ? 'offline node are omitted' : 'online node are named'}`, () => {
    const { text } = composeMessage([down('web', isNodeOffline), down('db', isNodeOffline)], NOW);
    assert.equal(text.split('node pve1 is offline').length - 1, isNodeOffline ? 1 : 0);
    assert.equal(text.includes('http://web/'), !isNodeOffline);
  });

function stepsFor(steps: Readonly<Record<string, Advice>>): string[] {
  const notices = Object.entries(steps).map(([name, next]) => ({ ...down(name, true), next }));
  return composeMessage(notices, NOW)
    .text.split('\n')
    .filter((line) => line.startsWith('→'));
}

const [WEB, DB] = [
  proxwarden('failover', 'web', { backup: 'a' }),
  proxwarden('failover', 'db', { backup: 'b' }),
];

test('steps that differ only in their command are joined', () =>
  assert.deepEqual(
    stepsFor({ web: advice`if it stays down, run ${WEB}`, db: advice`if it stays down, run ${DB}` }),
    [`→ If it stays down, run ${textOf(WEB)} and ${textOf(DB)}.`],
  ));

test('steps with different conditions stay apart', () =>
  assert.equal(
    stepsFor({ web: advice`if it stays down, run ${WEB}`, db: advice`if it hangs, run ${DB}` }).length,
    2,
  ));
