/** Tests when a rollback may rely on its journal's record that an older copy was stopped. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stoppedByJournal } from '../../../../lib/decide/proof/journaled.ts';
import type { Copy } from '../../../../lib/model/decision.ts';
import { at, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const ORIGINAL = at('pve1/101@0');

/** A move has seen the original stopped, and has stopped the copy on pve2. Then the original's node has failed. */
function stopped(change: (w: World) => unknown): Copy[] {
  const w = world().copy().stops('pve2', 1_000_101).answers('dns', 'silent').dies('pve1').but(change);
  return stoppedByJournal({
    guest: w.container(),
    observation: w.observation,
    copy: at('pve2/1000101@1'),
    seenStopped: { at: NOW - 5 * MINUTE, copies: [ORIGINAL] },
  });
}

test('a copy that the journal shows as stopped stays so when its node fails', () => {
  assert.deepEqual(
    stopped(() => undefined),
    [ORIGINAL],
  );
  assert.deepEqual(
    stopped((w) => w.guard('pve1', 101)),
    [ORIGINAL],
  );
});

const doubts: readonly (readonly [string, (w: World) => unknown])[] = [
  ['the source’s node has booted since', (w) => (w.node('pve2').uptimeSeconds = 60)],
  ['the source’s node reports no uptime', (w) => (w.node('pve2').uptimeSeconds = null)],
  ['something responds at the guest’s address', (w) => w.answers('dns', 'refused')],
  ['the copy’s node responds, and can be asked', (w) => (w.node('pve1').apiAnswers = true)],
  [
    'HA wants the copy started',
    (w) => w.view.ha.push({ sid: 'ct:101', state: 'started', group: null, comment: '' }),
  ],
];
for (const [what, change] of doubts)
  test(`the journal proves nothing if ${what}`, () => assert.deepEqual(stopped(change), []));
