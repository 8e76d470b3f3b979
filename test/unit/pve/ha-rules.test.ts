import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStrictRule } from '../../../lib/decide/copies/ha-guard.ts';
import { haMethods } from '../../../lib/pve/resources/ha.ts';

test('a rule that keeps a guest off a node does not bind it there', async () => {
  const rule = { type: 'node-affinity', nodes: 'pve1', resources: 'ct:101', strict: 1 };
  const answer = [
    { ...rule, rule: 'older' },
    { ...rule, rule: 'on', affinity: 'positive' },
    { ...rule, rule: 'off', affinity: 'negative' },
  ];
  const { haRules } = haMethods({
    read: (_call, schema) => Promise.resolve(schema.parse(answer)),
    write: () => Promise.reject(new Error('it only reads')),
  });
  const rules = await haRules();
  assert.deepEqual(
    rules.filter((candidate) => isStrictRule(candidate, { node: 'pve1', vmid: 101 })).map((one) => one.rule),
    ['older', 'on'],
  );
});
