import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planFreshBackup } from '../../../../lib/decide/backups/fresh-backup.ts';
import type { Copy } from '../../../../lib/model/decision.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import { world } from '../../../support/decide/world.ts';

const CURRENT: Copy = {
  cluster: 'home',
  node: 'pve1',
  vmid: 101,
  epoch: 0,
  phase: 'original',
  since: 0,
  operation: null,
};

for (const [nodes, isUsable] of [
  [['pve1'], true],
  [['pve2'], false],
  [['pve2', 'pve1'], false],
] as const)
  test(`an unshared storage of pve1 ${isUsable ? 'serves a' : 'serves no'} move to ${nodes.join(' or ')}`, () => {
    const w = world();
    for (const storage of w.view.storages) Object.assign(storage, { shared: false });
    const input = { guest: w.container(), observation: w.observation, record: emptyGuestState() };
    const targets = nodes.map((node) => ({ cluster: 'home', node }));
    assert.equal(planFreshBackup(input, w.view, CURRENT, targets, 'failback').gate.ok, isUsable);
  });
