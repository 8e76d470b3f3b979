import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitGate, stopAt } from '../../../../lib/decide/gate.ts';
import type { Decision } from '../../../../lib/model/decision.ts';
import { alertsOf } from '../../../../lib/tell/notify/conditions/alerts.ts';
import { world } from '../../../support/decide/world.ts';
import { NOW } from './about.ts';

test('alerts after five minutes if a failover waits for another backup on the node', () => {
  const { inventory, observation, state } = world();
  const evidence = 'pve1 is making a backup of guest 110, and a node makes one at a time';
  const undecided: Decision = {
    container: 'web',
    kind: 'none',
    why: '',
    verdict: { kind: 'unhealthy', reason: '' },
    current: null,
    gates: [],
    rejected: [],
    action: null,
  };
  const decision = stopAt(undecided, 'wait', waitGate('busy', evidence, 'wait until it is over'));
  const result = { observation, state, problems: [], decisions: [decision], outcomes: [], findings: [] };
  const need = alertsOf(result, inventory, NOW).find(({ key }) => key === 'container web');
  assert.deepEqual([need?.text, need?.next, need?.delayMs], [evidence, 'wait until it is over', 300_000]);
});
