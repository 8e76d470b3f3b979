/** Tests when the remaining node of a mutual pair may start its guest without a proof about the other node. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mayRestartAlone } from '../../../../lib/decide/proof/lone-restart.ts';
import { startObjections, type StartInput } from '../../../../lib/decide/proof/start.ts';
import type { ClusterView } from '../../../../lib/model/cluster/observation.ts';
import type { Draft } from '../../../draft.ts';
import { at, HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { World } from '../../../support/decide/world.ts';

const OWN = { cluster: 'home', node: 'pve1' };
const PEER = { cluster: 'cellar', node: 'pve2' };

type Change = (w: World, peer: Draft<ClusterView>) => unknown;

/** pve1 booted a day ago, and saw pve2 an hour ago. Now pve2 is unreachable, and the guest on pve1 has crashed. */
function alone(change: Change = () => undefined): StartInput {
  const w = new World(['pve1'])
    .has({ nodes: [PEER] })
    .stops('pve1', 101)
    .answers('dns', 'silent');
  const peer = new World(['pve2']).dies('pve2').view;
  Object.assign(peer, {
    cluster: 'cellar',
    via: null,
    quorate: false,
    standalone: true,
    remembered: NOW - HOUR,
  });
  w.view.standalone = true;
  w.observation.clusters['cellar'] = peer;
  w.state.lastSeenOnline['cellar/pve2'] = NOW - HOUR;
  change(w, peer);
  const { observation, state, now } = w;
  const inventory = { ...w.inventory, mutual: { nodes: [OWN, PEER] as const, own: OWN } };
  return {
    guest: w.container(),
    copy: at('pve1/101@0'),
    from: null,
    inPlace: 'start',
    inventory,
    observation,
    state,
    now,
  };
}

function lastTask(type: string, endedAt = NOW - MINUTE): Change {
  return (w) => w.changeDetail('pve1', 101, { lastTask: { type, user: 'root@pam', endedAt, ok: true } });
}

const rows: readonly (readonly [string, boolean, Change])[] = [
  ['it was healthy since the boot', true, () => undefined],
  [
    'it is running',
    true,
    (w) =>
      w.record('dns', { lastHealthyAt: NOW - 25 * HOUR }).changeDetail('pve1', 101, { status: 'running' }),
  ],
  ['it was last healthy before the boot', false, (w) => w.record('dns', { lastHealthyAt: NOW - 25 * HOUR })],
  ['its last task is a start since the boot', true, lastTask('vzstart')],
  ['its last task is a start before the boot', false, lastTask('vzstart', NOW - 25 * HOUR)],
  ['it was stopped, perhaps by the other node', false, lastTask('vzstop')],
  ['it was shut down, perhaps by the other node', false, lastTask('vzshutdown')],
  [
    'its tasks were not read',
    false,
    (w) => w.changeDetail('pve1', 101, { lastTask: { unread: 'no response' } }),
  ],
  ['its status is unknown', false, (w) => w.changeDetail('pve1', 101, { status: null })],
  ['it cannot be read', false, (w) => (w.view.details = [])],
  ['the time of the boot is unknown', false, (w) => (w.node('pve1').uptimeSeconds = null)],
  [
    'the other node was last seen before the boot',
    false,
    (w) => (w.state.lastSeenOnline['cellar/pve2'] = NOW - 25 * HOUR),
  ],
  ['the other node responds', false, (_, peer) => delete peer.remembered],
  [
    'the other node responds to a ping',
    false,
    (_, peer) => peer.nodes.forEach((node) => (node.pingAnswers = true)),
  ],
];
for (const [what, may, change] of rows)
  test(`the remaining node ${may ? 'starts' : 'does not start'} a guest if ${what}`, () => {
    const input = alone(change);
    assert.equal(mayRestartAlone(input, input.copy), may);
  });

test('a restart is not held up by its own stop', () => {
  const input = alone(lastTask('vzshutdown'));
  assert.deepEqual(startObjections({ ...input, inPlace: 'restart' }), []);
  assert.equal(startObjections(input).length, 1);
});

test('only a start in place does without the proof', () => {
  assert.deepEqual(startObjections(alone()), []);
  assert.equal(startObjections({ ...alone(), inPlace: undefined }).length, 1);
});

/** The guest has failed over to pve1, and the original on pve2 may start at a boot, as the inventory accepts. */
function objectionsBesideOriginal(change: Change, from = at('cellar/pve2/101@0')): number {
  const input = alone((w, peer) => {
    w.entry('dns', { failover: { returnRisk: 'accepted', unseenRisk: 'accepted' } });
    change(w, peer);
  });
  return startObjections({ ...input, copy: at('pve1/101@1'), from }).length;
}

const originals: readonly (readonly [string, boolean, Change])[] = [
  ['nothing suggests that it runs', false, () => undefined],
  [
    'its plug reports power',
    true,
    (_, peer) => peer.fences.push({ node: 'pve2', driver: 'http', power: 'on', at: NOW, detail: 'power=on' }),
  ],
  ['the other node may have stopped the current copy', true, lastTask('vzstop')],
];
for (const [what, needsProof, change] of originals)
  test(`an older copy on the other node needs ${needsProof ? 'a' : 'no'} proof if ${what}`, () =>
    assert.equal(objectionsBesideOriginal(change), needsProof ? 1 : 0));

test('a copy of the same generation, or on the remaining node, always needs a proof', () => {
  assert.equal(
    objectionsBesideOriginal(() => undefined, at('cellar/pve2/101@1')),
    1,
  );
  assert.equal(
    objectionsBesideOriginal(() => undefined, at('pve1/1000101@0')),
    1,
  );
});
