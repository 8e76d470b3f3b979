import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { withDrivers, withoutWatchdog } from '../../../lib/features/setup/inventory/edit-watchdog.ts';

const PLUG = { shelly: { host: 'plug' } };
const withFences = (fence: readonly unknown[]): object => ({ cluster: 'home', nodes: { pve1: { fence } } });

for (const [nodes, others] of [
  ['', []],
  ['nodes:\n  pve1: { fence: [] }\n', []],
  ['nodes:\n  pve1: { fence: [ { shelly: { host: plug } } ] } # rack\n', [PLUG]],
  ['nodes:\n  pve1:\n    fence:\n      # rack\n      - shelly:\n          host: plug\n', [PLUG]],
  ['nodes:\r\n  pve1:\r\n    fence:\r\n    - pve # rack\r\n', ['pve']],
] as const)
  test(`ha-watchdog is added to and removed from ${JSON.stringify(nodes)}`, () => {
    const added = withDrivers(`cluster: home\n${nodes}`, 'pve1', ['ha-watchdog', 'manual']) ?? '';
    assert.deepEqual(parse(added), withFences(['ha-watchdog', 'manual', ...others]));
    const removed = withoutWatchdog(added, 'pve1') ?? '';
    assert.deepEqual(parse(removed), withFences(['manual', ...others]));
    assert.equal(removed.includes('# rack'), nodes.includes('# rack'));
  });

test('a list that several nodes share is left to the owner', () => {
  const text = 'nodes:\n  pve1: { fence: &all [manual] }\n  pve2: { fence: *all }\n';
  for (const node of ['pve1', 'pve2']) assert.equal(withDrivers(text, node, ['ha-watchdog']), null);
});
