import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyGuestState, emptyState } from '../../../../lib/model/state/empty-state.ts';
import { errorStateReason } from '../../../../lib/tell/notify/conditions/guest-alerts.ts';
import { requiredActions } from '../../../../lib/tell/notify/wording/action-required.ts';

const ERROR = { at: 1, reason: 'no copy answered', operation: 'op-1' };

test('an error state that was cleared since the last run no longer requires action', () => {
  const state = emptyState();
  const need = {
    since: 1,
    toldAt: 1,
    container: 'web',
    title: 'web needs you',
    ...errorStateReason('web', { ...emptyGuestState(), error: ERROR }),
  };
  state.needs['container web'] = need;
  state.containers['web'] = { ...emptyGuestState(), error: ERROR };
  assert.deepEqual(
    requiredActions(state, new Set()).map(({ text }) => text),
    ['no copy answered'],
  );
  state.containers['web'] = emptyGuestState();
  assert.deepEqual(requiredActions(state, new Set()), []);
  state.needs['container web'] = { ...need, next: 'make room on one of its nodes' };
  assert.equal(requiredActions(state, new Set()).length, 1);
});
