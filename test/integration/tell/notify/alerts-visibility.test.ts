import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RunResult } from '../../../../lib/act/check-and-failover.ts';
import { fail, stopAt } from '../../../../lib/decide/gate.ts';
import { alertsOf } from '../../../../lib/tell/notify/conditions/alerts.ts';
import { wordedAlert } from '../../../../lib/tell/notify/facts/notices.ts';
import { probeOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';
import { NOW } from './about.ts';

/** The text of the alert when the state of the guests is unknown. */
function told({ inventory, observation, state }: World, texts: readonly string[]): string | undefined {
  state.inconclusive = { since: NOW, told: false };
  const problems = texts.map((text) => ({ kind: 'sight', text }) as const);
  const result: RunResult = { observation, state, problems, decisions: [], outcomes: [], findings: [] };
  return alertsOf(result, inventory, NOW).find(({ key }) => key === 'sight')?.text;
}

test('a lost quorum is not blamed on the network of the ProxWarden host', () => {
  const problem = 'cluster home: pve2 has no quorum without pve1';
  assert.equal(told(world(), [problem]), problem);
  const cut = world();
  cut.observation.canaries.splice(0, 2, probeOf('silent'), probeOf('silent'));
  for (const endpoint of cut.view.endpoints) endpoint.ok = false;
  assert.match(told(cut, [problem]) ?? '', /check the network of the ProxWarden host; cluster/);
  assert.match(told(world(), []) ?? '', /check the network/);
});

test('the lost quorum of the last of two nodes is reported once, with the blocked guest', () => {
  const w = world();
  w.view.leftAlone = { node: 'pve2', other: 'pve1', bootedAt: NOW };
  w.view.quorate = false;
  const { inventory, observation, state } = w;
  const problems = [
    { kind: 'sight', cluster: 'home', text: 'cluster home: node pve2 has no quorum without pve1' },
  ] as const;
  const gate = fail('quorum', 'pve2 has no quorum without pve1, and nothing proves pve1 off', null);
  const blocked = stopAt(w.decides(), 'blocked', gate);
  const titles = (decisions: RunResult['decisions']): string[] =>
    alertsOf({ observation, state, problems, decisions, outcomes: [], findings: [] }, inventory, NOW).map(
      (alert) => wordedAlert(alert).title,
    );
  assert.deepEqual(titles([blocked]), ['dns requires action']);
  assert.deepEqual(titles([]), ['home has no quorum']);
});
