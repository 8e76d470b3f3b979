/** The check of advice in every scenario finds each kind of fault, and accepts its correction. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceViolations } from '../../support/harness/advice-rule.ts';

const CASES: readonly (readonly [advice: string, fault: RegExp])[] = [
  ['run `proxwarden failback web --despite-pause`', /does not parse/],
  ['run `proxwarden failover web --planned --confirm-off pve1`', /does not parse/],
  ['make sure that pve1 is powered off, then run `proxwarden failover --node home/pve1`', /only itself/],
  ['run `pct set 101 --onboot 0` on pve1', /pve1 is off/],
  ['run `pct set 101 --onboot 0` on its node', /pve1 is off/],
  ['on pve1, run `pct unlock 101`', /pve1 is off/],
  ['power on pve1, then run `pct unlock 101` on pve1', /^$/],
  ['free space on nas, then run `proxwarden failover --node pve1`', /^$/],
];

for (const [advice, fault] of CASES)
  test(advice, async () => {
    const log = [
      'lab   node pve1: power lost',
      '$     proxwarden failover --node pve1 --confirm-off pve1',
      'err   proxwarden: CT 101 on pve1 was not moved',
      `err     → ${advice}`,
      'exit  4',
    ].map((line) => `+0m00s    ${line}`);
    assert.match((await adviceViolations(log.join('\n'))).join(), fault);
  });
