/** The start that ProxWarden makes in place of PVE's autostart (autostart: proxwarden). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { detailOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const BOOTED = NOW - 2 * MINUTE;
const task = (type: string, endedAt: number, more: object = {}) => ({
  type,
  user: 'root@pam',
  endedAt,
  ok: true,
  ...more,
});

/** The guest's node booted two minutes ago, and the guest is stopped. */
function booted(autostart: 'pve' | 'proxwarden' = 'proxwarden', uptimeSeconds: number | null = 120): World {
  const w = world().entry('dns', { failover: { autostart } }).answers('dns', 'silent');
  w.stops('pve1', 101, { lastTask: task('vzstart', BOOTED - 9 * MINUTE) });
  w.node('pve1').uptimeSeconds = uptimeSeconds;
  return w.record('dns', { lastHealthyAt: BOOTED - MINUTE });
}

test('starts the current copy right after a boot, even if automatic failover is blocked', () => {
  for (const w of [
    booted(),
    booted().record('dns', { error: { at: NOW, reason: 'no', operation: 'op-1' } }),
    booted('pve').record('dns', { onbootBefore: 'on' }).changeDetail('pve1', 101, { onboot: false }),
    booted().entry('dns', { failover: { autostart: 'proxwarden', auto: false, restart: 0 } }),
    booted().record('dns', {
      lastFailoverAt: NOW - MINUTE,
      lastHealthyAt: null,
      restartedAt: NOW - 9 * MINUTE,
    }),
    booted().but((one) => void (one.limits = { ...one.limits, failoversPerHour: 0 })),
  ]) {
    const decision = w.decides();
    assert.equal(decision.kind, 'start', decision.why);
    assert.match(decision.why, /^start CT 101 on pve1 because the node has booted/);
  }
});

const not: readonly (readonly [string, World])[] = [
  ['PVE handles the autostart', booted('pve')],
  ['its node has not reported yet', booted('proxwarden', null)],
  ['the guest has passed its checks since the boot', booted('proxwarden', 86_400)],
  [
    'the guest was started since the boot',
    booted().changeDetail('pve1', 101, { lastTask: task('vzstart', NOW - MINUTE) }),
  ],
  [
    'a start since the boot failed',
    booted().changeDetail('pve1', 101, {
      lastTask: task('vzstart', NOW - MINUTE, { ok: false, ours: true }),
    }),
  ],
  ['a start is in progress', booted().changeDetail('pve1', 101, { starting: 'vzstart' })],
  [
    'an operator stopped a guest that never had onboot=1',
    booted().changeDetail('pve1', 101, { lastTask: task('vzstop', BOOTED - MINUTE) }),
  ],
  ['it runs', booted().changeDetail('pve1', 101, { status: 'running' })],
  ['the guest cannot be read', booted().but((w) => void w.view.details.splice(0))],
  ['the node does not respond', booted().but((w) => void (w.node('pve1').apiAnswers = false))],
  ['the guest is locked', booted().changeDetail('pve1', 101, { lock: 'backup' })],
  ['the lineage is in doubt', booted().but((w) => w.view.details.push(detailOf('pve2', 1_000_101)))],
  [
    'the guest has mode: observe',
    booted().entry('dns', { mode: 'observe', failover: { autostart: 'proxwarden' } }),
  ],
];
for (const [what, w] of not)
  test(`does not start a guest right after a boot: ${what}`, () => {
    assert.notEqual(w.decides().kind, 'start');
  });
