import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import { createDelayedNotices } from '../../../../lib/tell/notify/events/delayed-notices.ts';
import { noticeOf } from '../../../../lib/tell/notify/events/event-notices.ts';
import { UP_DELAY_MS, type Notice } from '../../../../lib/tell/notify/facts/notices.ts';
import { StateError } from '../../../../lib/util/errors.ts';

test('an unreadable state is reported, and only delays the notice that a service is up', async () => {
  const clock = new VirtualClock();
  const [sent, warnings]: [Notice[], string[]] = [[], []];
  const delayed = createDelayedNotices(
    clock,
    (notice) => sent.push(notice),
    (text) => warnings.push(text),
  );
  const up = noticeOf(
    {
      kind: 'answers',
      operation: 'op',
      container: 'web',
      text: 'web is up',
      backupAt: null,
      outageMs: null,
      lostMs: null,
    },
    clock.now(),
  );
  assert.ok(up !== null);
  let isReadable = false;
  delayed.hold('op', up, () => {
    if (!isReadable) throw new StateError('cannot read state.json');
    return true;
  });
  await clock.advance(UP_DELAY_MS);
  assert.deepEqual([sent.length, warnings], [0, ['cannot read state.json']]);
  isReadable = true;
  await clock.advance(3 * UP_DELAY_MS);
  assert.deepEqual(sent, [up]);
});
