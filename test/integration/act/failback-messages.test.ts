/** A failback is stored as a failover, but is reported as a failback. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { beginOperation, executeOperation } from '../../../lib/act/failover/execute.ts';
import { failoverUnderWay } from '../../../lib/act/operation/running.ts';
import { decideFailback } from '../../../lib/act/run/request.ts';
import { noticeOf } from '../../../lib/tell/notify/events/event-notices.ts';
import { noticesOfOperation } from '../../../lib/tell/notify/events/operation-notices.ts';
import { ActEnvironment } from './environment.ts';

test('the result and the notification of a failback name it, and those of a failover do not', async (t) => {
  const b = new ActEnvironment(t);
  await b.look();
  const away = await b.act({ mode: 'planned' });
  assert.match(away.outcome.text, /^dns is running on /);
  const { decision } = await b.run(decideFailback(b.context, b.guest, () => 'keep-original'));
  assert.ok(decision !== null);
  const op = await b.run(beginOperation(b.context, { guest: b.guest, decision }));
  assert.match(failoverUnderWay(b.context) ?? '', /^a failback of dns /);
  const { text } = await b.run(executeOperation(b.context, op));
  assert.match(text, /^dns is running on pve1 /);
  const ends = b.events.filter(({ kind }) => kind === 'operation-ended');
  assert.deepEqual(
    [...ends.map((event) => noticeOf(event, 0)), ...noticesOfOperation(op)].map((notice) => notice?.title),
    ['dns has moved to pve2', 'dns is back on pve1', 'dns is back on pve1'],
  );
});
