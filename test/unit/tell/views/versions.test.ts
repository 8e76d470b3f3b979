import assert from 'node:assert/strict';
import { test } from 'node:test';
import { versionWarnings } from '../../../../lib/tell/views/versions.ts';

for (const [versions, expected] of [
  [[], /^$/],
  [['0.2.0', '0.2.0', '0.2.0'], /^$/],
  [['0.2.0'], /on pve2 \(0.1.0\) and pve3 \(0.1.0\) than .*install --all-nodes` on pve1$/],
  [['0.9.0', '0.10.0', '0.10.0'], /on pve1 \(0.9.0\) than .* on pve2$/],
  [['0.2.0', '0.2.0', '0.2.0+1'], /on pve1 .* and pve2 .* on pve3$/],
] as const)
  test(`status names the older nodes if the recorded versions are [${versions.join(', ')}]`, () => {
    const releases = Object.fromEntries(
      versions.map((version, n) => [`pve${n + 1}`, { version, polledAt: 1, format: 2 }]),
    );
    assert.match(versionWarnings({ runners: { pve1: 1, pve2: 1, pve3: 1 }, releases }).join(''), expected);
  });
