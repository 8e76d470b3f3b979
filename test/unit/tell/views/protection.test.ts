/** `status` calls a guest protected only on current evidence, and never understates its loss. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { currentPrediction } from '../../../../lib/decide/nodes/current-prediction.ts';
import { recheckTime } from '../../../../lib/decide/nodes/recheck-after-return.ts';
import type { Prediction } from '../../../../lib/model/state/prediction.ts';
import { nodeRows } from '../../../../lib/tell/views/node-table.ts';
import { guestTable, predictionNotes, verdictText } from '../../../../lib/tell/views/protection-text.ts';
import { withProtection } from '../../../../lib/tell/views/protection.ts';
import { statusRows } from '../../../../lib/tell/views/status-table.ts';
import { copyOf, HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const HEALTHY = { verdict: { kind: 'healthy', reason: '1 of 1 checks pass, slowest 3 ms' } } as const;

/** dns on pve1 and db on pve2, both healthy, and checked an hour ago. */
function checked(changes: Partial<Prediction> = {}): World {
  return world()
    .has({ name: 'db', vmid: 103 }, 'pve2')
    .record('dns', HEALTHY)
    .record('db', { ...HEALTHY, current: copyOf({ node: 'pve2', vmid: 103 }) })
    .but((w) => {
      w.state.ahead = {
        at: NOW - HOUR,
        found: [],
        ifNodeDies: { dns: 'automatic', db: 'automatic' },
        losses: {
          dns: { backupAt: NOW - 9.2 * HOUR, worstMs: 24 * HOUR },
          db: { backupAt: NOW - 90 * MINUTE },
        },
        basis: { inventory: w.inventory.digest, offline: [] },
        ...changes,
      };
    });
}

function shown(
  { inventory, state, observation }: World,
  requested: Prediction | null = null,
  held = new Set<string>(),
): string {
  const known = { inventory, state, observation, now: NOW };
  const prediction = currentPrediction({ ...known, requested });
  const nodes = nodeRows({ ...known, prediction });
  const guests = statusRows(inventory, state, observation, [], NOW).map((row) =>
    withProtection(row, { state, nodes, prediction, needy: new Set(), held, isWatched: true, now: NOW }),
  );
  const notes = predictionNotes(guests, { predictedAt: NOW - HOUR, isCalm: true, now: NOW });
  return [verdictText(guests, null), guestTable(guests, NOW, 80), ...notes].join('\n');
}

test('each guest shows what a failure of its node would lose, rounded up', () => {
  assert.deepEqual(shown(checked()).split('\n'), [
    '2 of 2 guests are protected',
    'GUEST  HEALTH   LOCATION        IF ITS NODE FAILS',
    'dns    healthy  CT 101 on pve1  loses up to 10 h of data',
    'db     healthy  CT 103 on pve2  loses up to 1 h 30 min of data',
  ]);
});

test('a loss that relies on later backups says so', () => {
  const text = shown(checked({ losses: { dns: { backupAt: NOW - 65 * MINUTE, worstMs: 5 * MINUTE } } }));
  assert.match(
    text,
    /^dns .* up to 5 min of data$[^]*assumes that the backup jobs have succeeded since 11:00$/m,
  );
});

test('an outage shows its duration', () => {
  const verdict = { kind: 'unhealthy', reason: 'connection refused' } as const;
  const text = shown(checked().record('db', { verdict, failures: 13, firstFailureAt: NOW - 130_000 }));
  assert.match(text, /^1 of 2 guests is protected; db is down$/m);
  assert.match(text, /^db +down for 2 min +CT 103 on pve2 +-\n {4}connection refused$/m);
});

test('without a conclusion, a guest is down only if its node is lost and another one responds', () => {
  const failing = {
    verdict: { kind: 'inconclusive', reason: 'no quorum' },
    firstFailureAt: NOW - MINUTE,
  } as const;
  assert.match(shown(checked().dies('pve1').record('dns', failing)), /^dns +down for 1 min/m);
  assert.match(shown(checked().record('dns', failing)), /; dns may be down$[^]*^dns +inconclusive/m);
});

test('a standing fact is said once, and a guest that would stay down is not protected', () => {
  const manual = shown(checked({ ifNodeDies: { dns: 'by-hand', db: 'by-hand' } }));
  assert.deepEqual(manual.match(/.*confirmation.*/g), [
    'if a node fails, the failover needs your confirmation',
  ]);
  const blocked = shown(checked({ ifNodeDies: { dns: 'automatic', db: 'blocked' } }));
  assert.match(blocked, /^1 of 2 guests is protected; db cannot fail over$[^]*^db .* stays down$/m);
});

const OUTDATED: Readonly<Record<string, () => World>> = {
  'pve3 went offline': () => checked().dies('pve3'),
  'pve3 returned': () => checked().but((w) => (w.state.returned = { 'home/pve3': { at: NOW - 5 * MINUTE } })),
  'the inventory changed': () => checked({ basis: { inventory: 'another', offline: [] } }),
};
for (const [since, changed] of Object.entries(OUTDATED))
  test(`nothing is predicted since ${since}, until the next audit`, () => {
    const w = changed();
    const text = shown(w);
    assert.match(text, /^2 of 2 guests are up; failover is not checked$/m);
    assert.match(text, new RegExp(`^failover not checked since ${since}; .*\`proxwarden audit\`$`, 'm'));
    assert.doesNotMatch(text, /loses/);
    const offline = since.endsWith('offline') ? ['home/pve3'] : [];
    const ifNodeDies = { dns: 'blocked', db: 'automatic' } as const;
    const audit = { at: NOW - MINUTE, ifNodeDies, basis: { inventory: w.inventory.digest, offline } };
    assert.match(shown(w, audit), /^1 of 2 guests is protected; dns cannot fail over$/m);
  });

test('a prediction applies only while the same nodes are in maintenance', () => {
  const w = checked();
  const basis = { inventory: w.inventory.digest, offline: [], maintenance: ['home/pve3'] };
  const during = (made: World): World =>
    made.but(
      ({ state }) => (state.maintenance['home/pve3'] = { since: NOW, until: null, by: 'root', reason: '' }),
    );
  for (const changed of [during(w), checked({ basis })])
    assert.match(shown(changed), /^failover not checked since pve3 entered or left maintenance/m);
  assert.match(shown(during(checked({ basis }))), /^2 of 2 guests are protected$/m);
});

test('a prediction ends when no node can use the backup storage, but not when only one cannot', () => {
  const without = (nodes: readonly string[]): World =>
    checked().but(({ observation }) => {
      for (const storage of observation.clusters['home']?.storages ?? [])
        if (storage.content.includes('backup') && nodes.includes(storage.node)) storage.active = false;
    });
  assert.match(
    shown(without(['pve1', 'pve2', 'pve3'])),
    /^failover not checked since the state of \w+ changed/m,
  );
  assert.match(shown(without(['pve3'])), /^2 of 2 guests are protected$/m);
});

test('a daily check that could not run does not revive an earlier audit', () => {
  const w = checked({ ifNodeDies: undefined }).but(
    ({ state }) => (state.dailyCheck = { incompleteSince: NOW - HOUR }),
  );
  const ifNodeDies = { dns: 'automatic', db: 'automatic' } as const;
  assert.match(shown(w, { at: NOW - 2 * HOUR, ifNodeDies }), /failover is not checked/);
  assert.match(shown(w, { at: NOW - MINUTE, ifNodeDies }), /^2 of 2 guests are protected$/m);
});

test('a guest that an invalid inventory leaves only monitored is not protected', () => {
  const text = shown(checked(), null, new Set(['db']));
  assert.match(text, /^1 of 2 guests is protected; db is only monitored$[^]*^db .* stays down$/m);
});

test('a move ends only the prediction of its guest, and an earlier return ends none', () => {
  const w = checked()
    .record('db', { lastFailoverAt: NOW - MINUTE })
    .but(({ state }) => (state.returned = { 'home/pve3': { at: NOW - 2 * HOUR } }));
  assert.match(
    shown(w),
    /^1 of 2 guests is protected; db is up, but[^]*^failover of db not checked since the move/m,
  );
});

test('a clean daily check is repeated 15 minutes after a later return, and not after an earlier one', () => {
  const recheckAfter = (at: number) =>
    recheckTime({ ahead: checked().state.ahead, returned: { 'home/pve3': { at } } }, NOW);
  assert.equal(recheckAfter(NOW - MINUTE), NOW + 14 * MINUTE);
  assert.equal(recheckAfter(NOW - HOUR - MINUTE), null);
});
