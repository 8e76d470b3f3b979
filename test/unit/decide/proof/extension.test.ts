import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  addConfirmation,
  confirmationsAfter,
  extendedConfirmation,
  offlineNodesLackQuorum,
  supportsExtension,
} from '../../../../lib/decide/proof/extension.ts';
import type { Recovery } from '../../../../lib/model/state/recovery.ts';
import { HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const PLACE = 'home/pve1';
const RECOVERY: Recovery = {
  place: PLACE,
  since: NOW,
  lease: { host: 'a', pid: 1, started: null, heartbeatAt: NOW },
  isConfirmed: true,
  requests: [{ container: 'dns', mode: 'by-hand' }],
};

const dead = (): World => world().dies('pve1');

function confirmed(): World {
  const w = dead().record('dns', { current: dead().decides().current });
  w.fences['pve1'] = [{ driver: 'manual', validMs: 30 * MINUTE }];
  addConfirmation(w.state, PLACE, { at: NOW, by: 'owner' });
  return w;
}

function poll(w: World, minute: number, seen = dead()): void {
  seen.view.at = NOW + minute * MINUTE;
  const situation = { inventory: w.inventory, state: w.state, observation: seen.observation };
  w.state.fenceConfirmed = confirmationsAfter(situation, () => []);
}

/** Polls every two minutes, without those that `skip` lists. */
function pollUntil(w: World, from: number, until: number, skip: readonly number[] = []): World {
  const seen = dead();
  for (let minute = from; minute <= until; minute += 2) if (!skip.includes(minute)) poll(w, minute, seen);
  return w;
}

function isExtended({ inventory, state }: World, minute: number, recovery = RECOVERY): boolean {
  return extendedConfirmation({ inventory, state, now: NOW + minute * MINUTE }, recovery) !== null;
}

test('polls that are two minutes apart extend a confirmation to four hours', () => {
  const w = pollUntil(confirmed(), 2, 238);
  assert.equal(isExtended(w, 239), true);
  assert.equal(isExtended(pollUntil(w, 240, 240), 240), false);
});

test('a gap ends the extension, wherever it is', () => {
  for (const skipped of [2, 20, 38, 40])
    assert.equal(isExtended(pollUntil(confirmed(), 2, 40, [skipped]), 41), false);
  assert.equal(isExtended(pollUntil(confirmed(), 2, 40), 35), false, 'the clock was set back');
});

for (const [what, seen] of Object.entries({
  'has failed': dead().but((w) => void (w.view.via = null)),
  'did not ask the node': dead().but((w) => void (w.node('pve1').apiAnswers = null)),
  'is of a stand-alone node': dead().but((w) => void (w.view.standalone = true)),
}))
  test(`a poll that ${what} fills no gap, and ends nothing`, () => {
    for (const [skip, expected] of [
      [[20], false],
      [[], true],
    ] as const) {
      const w = pollUntil(confirmed(), 2, 18);
      poll(w, 20, seen);
      assert.equal(isExtended(pollUntil(w, 20, 40, skip), 41), expected);
    }
  });

for (const [what, seen] of Object.entries({
  'corosync lists the node': dead().but((w) => void (w.node('pve1').online = true)),
  'its API responds': dead().but((w) => void (w.node('pve1').apiAnswers = true)),
  'it responds to a ping': dead().but((w) => void (w.node('pve1').pingAnswers = true)),
  'its guest refuses a connection': dead().answers('dns', 'refused'),
}))
  test(`the extension ends if ${what}, however late that is recorded`, () => {
    const w = pollUntil(confirmed(), 2, 38);
    poll(w, 5, seen);
    assert.equal(isExtended(pollUntil(w, 40, 40), 41), false);
  });

for (const [what, change] of Object.entries<(w: World) => void>({
  'another host has seen the node': (w) => void (w.state.lastSeenOnline[PLACE] = NOW + MINUTE),
  'the node was powered on': (w) => void (w.state.poweredOnAt = { [PLACE]: NOW + MINUTE }),
  'a pause': (w) => void (w.state.paused = { since: NOW + MINUTE, until: null, by: 'owner', reason: '' }),
  'an earlier release has written the state': (w) =>
    void (w.state.fenceConfirmed[PLACE] = { at: NOW, by: 'owner' }),
  'the inventory has set a validity': (w) =>
    void (w.fences['pve1'] = [{ driver: 'manual', validMs: HOUR / 2, hasOwnValidity: true }]),
}))
  test(`there is no extension after ${what}`, () => {
    const w = confirmed();
    change(w);
    assert.equal(isExtended(pollUntil(w, 2, 40), 41), false);
  });

test('a request that did not rest on the confirmation gets no extension', () => {
  assert.equal(isExtended(pollUntil(confirmed(), 2, 40), 41, { ...RECOVERY, isConfirmed: false }), false);
});

test('the extension does not apply without quorum, and so never lowers the votes', () => {
  const { view } = dead();
  assert.equal(supportsExtension(view, 'pve1'), true);
  const leftAlone = { node: 'pve2', other: 'pve1', bootedAt: 0 };
  assert.equal(supportsExtension({ ...view, quorate: false, leftAlone }, 'pve1'), false);
});

test('the offline nodes must be unable to have quorum, also together', () => {
  for (const [offline, online, state, expected] of [
    [[1], [1, 1], null, true],
    [[1], [1], null, false],
    [[1], [1], 'Connected', true],
    [[1], [1], 'Connect failed', false],
    [[1], [2], null, true],
    [[3], [1, 1], null, false],
    [[1, 1], [1], null, false],
    [[1, 1], [1, 1], null, false],
  ] as const) {
    const all = [...offline, ...online];
    const nodes = all.map((_, n) => ({ name: `pve${n}`, online: n >= offline.length }));
    const votes = Object.fromEntries(all.map((count, n) => [`pve${n}`, count]));
    const qdevice = state === null ? null : { state, host: 'nas' };
    assert.equal(offlineNodesLackQuorum(nodes, { votes, qdevice }), expected, `${all.join()} ${state}`);
    assert.equal(offlineNodesLackQuorum(nodes, { votes: null, qdevice }), false);
    assert.equal(offlineNodesLackQuorum(nodes, { votes, qdevice: 'unread' }), false);
  }
});
