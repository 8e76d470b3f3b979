/** Tests after which runs it is enough to check only the services for the rest of the minute. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextUsefulPollMs, planQuickPolls } from '../../../../lib/decide/health/next-poll.ts';
import { NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const settled = (): World => world().record('dns', { successes: 2 });

function asked(w: World): string[] | null {
  const { inventory, observation, state } = w;
  const found = planQuickPolls(inventory, { observation, state, decisions: w.decisions() }, []);
  return found === null ? null : found.healthy.map(({ name }) => name);
}

test('checks only the services when everything is healthy', () => {
  assert.deepEqual(asked(settled()), ['dns']);
});

test('does not check a guest that was stopped manually', () => {
  const stopped = settled()
    .has({ name: 'web', vmid: 102 })
    .answers('web', 'silent')
    .record('web', { stoppedByHand: 'stopped by anna' })
    .stops('pve1', 102);
  assert.deepEqual(asked(stopped), ['dns']);
});

const TROUBLE: Readonly<Record<string, (w: World) => unknown>> = {
  'a service fails its check': (w) => w.answers('dns', 'refused'),
  'a guest has only just recovered': (w) => w.record('dns', { successes: 1 }),
  'a guest still counts as down': (w) => w.record('dns', { down: true }),
  'the API of a node does not respond': (w) => Object.assign(w.node('pve3'), { apiAnswers: false }),
  'there is no quorum': (w) => Object.assign(w.view, { quorate: false }),
};
for (const [what, change] of Object.entries(TROUBLE))
  test(`full runs continue when ${what}`, () => {
    assert.equal(asked(settled().but(change)), null);
  });

/** dns has moved to pve2, and pve1 is still off. */
const recovered = (): World => settled().copy().dies('pve1');

test('checks only the services while the failed node has nothing but old copies', () => {
  assert.deepEqual(asked(recovered()), ['dns']);
});

test('checks only the services while a node without protected guests is off', () => {
  assert.deepEqual(asked(settled().dies('pve3')), ['dns']);
});

const LATER_TROUBLE: Readonly<Record<string, (w: World) => unknown>> = {
  ...TROUBLE,
  'the failed node replies to a ping': (w) => Object.assign(w.node('pve1'), { pingAnswers: true }),
  'the API of the failed node responds': (w) => Object.assign(w.node('pve1'), { apiAnswers: true }),
  'the failed node has left the cluster': (w) => w.view.nodes.splice(0, 1),
  'a guest on the failed node still responds': (w) =>
    w.has({ name: 'web', vmid: 102 }).dies('pve1').answers('web', 'ok').record('web', { successes: 2 }),
};
for (const [what, change] of Object.entries(LATER_TROUBLE))
  test(`full runs continue after a recovery when ${what}`, () => {
    assert.equal(asked(recovered().but(change)), null);
  });

test('polls again after half an interval while counting, at the end of a grace period, and not otherwise', () => {
  const after = (w: World): number =>
    nextUsefulPollMs(
      w.inventory,
      { decisions: w.decisions(), state: w.state, observation: w.observation },
      NOW,
    );
  const failing = (): World =>
    settled().entry('dns', { intervalMs: 10_000, serviceGraceMs: 60_000 }).answers('dns', 'refused');
  assert.equal(after(settled()), Infinity);
  assert.equal(after(failing()), 5_000);
  const graced = failing().record('dns', {
    failures: 3,
    streak: { kind: 'failing', since: NOW - 40_000 },
  });
  assert.equal(after(graced), 15_000);
});

test('a poll is due when a watchdog expires', () => {
  const { inventory, observation, state, view } = world();
  view.fences.push({
    node: 'pve1',
    driver: 'ha-watchdog',
    power: 'unknown',
    at: NOW,
    detail: '',
    dueAt: NOW + 4000,
  });
  assert.equal(nextUsefulPollMs(inventory, { decisions: [], state, observation }, NOW), 4000);
});
