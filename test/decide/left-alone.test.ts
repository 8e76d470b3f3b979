/** Tests when ProxWarden may make the last of two nodes writable, and when only a person may. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  whyNotContinueAlone,
  whyNeverLowerVotes,
  type SurvivorFacts,
} from '../../lib/decide/nodes/two-node.ts';
import { emptyState, type State } from '../../lib/model/state/state.ts';
import { fenceFingerprint } from '../../lib/decide/nodes/verified-fences.ts';
import { HTTP_FENCE } from './node-parts.ts';
import { containerOf, HOUR, identityOf, MINUTE, NOW, probeOf } from './parts.ts';
import { world, type World } from './world.ts';

const BOOTED = NOW - 24 * HOUR;
const LEFT: SurvivorFacts = {
  cluster: 'home',
  node: 'pve2',
  other: 'pve1',
  bootedAt: BOOTED + 1_000,
  votes: 2,
  device: 'none',
  guests: [{ name: 'CT 105 (watch)', macs: ['BC:24:11:00:00:05'] }],
};
type Quorum = NonNullable<State['clusters'][string]['quorum']>;

function why(
  left: Partial<SurvivorFacts> = {},
  {
    quorum = { at: NOW - MINUTE, booted: { pve1: BOOTED, pve2: BOOTED } },
    machine = {},
  }: { quorum?: Quorum | null; machine?: { addresses?: string[]; macs?: string[] } } = {},
): string | null {
  const state = emptyState();
  state.clusters['home'] = { at: NOW, standalone: false, nodes: [], ...(quorum === null ? {} : { quorum }) };
  const not = whyNeverLowerVotes(
    { ...LEFT, ...left },
    {
      inventory: { guests: { dns: containerOf() } },
      state,
      machine: { addresses: ['10.0.0.5'], macs: ['02:00:00:00:00:05'], ...machine },
      addresses: ['10.0.0.11', '10.0.0.12'],
      now: NOW,
    },
  );
  return not === null ? null : not.why;
}

test('it was there when the cluster last had quorum, and has run since', () => {
  assert.equal(why(), null);
  assert.equal(why({}, { quorum: { at: NOW, booted: { pve2: BOOTED } } }), null);
});

const REFUSED: readonly (readonly [string, Parameters<typeof why>, RegExp])[] = [
  ['it has booted since', [{ bootedAt: NOW - MINUTE }], /it has booted since/],
  [
    'the other one went on alone',
    [{}, { quorum: { at: NOW - MINUTE, booted: { pve1: BOOTED } } }],
    /it was not there when the cluster last had quorum/,
  ],
  ['a lost state', [{}, { quorum: null }], /nobody has seen it with quorum/],
  [
    'no run has come for an hour',
    [{}, { quorum: { at: NOW - HOUR, booted: { pve2: BOOTED } } }],
    /nobody has watched it since 1 h ago/,
  ],
  [
    'the clock was set back',
    [{}, { quorum: { at: NOW + HOUR, booted: { pve2: BOOTED } } }],
    /nobody has watched it since/,
  ],
  ['a QDevice that is gone', [{ device: 'silent' }], /the QDevice does not vote either/],
  ['a QDevice that it does not hear', [{ device: 'unheard' }], /corosync-qdevice has ended/],
  ['one with two votes', [{ votes: 3 }], /not one vote each/],
  [
    'the runner is one of them',
    [{}, { machine: { addresses: ['10.0.0.11'] } }],
    /this machine is one of the two/,
  ],
  [
    'the runner is a guest of the one that is left',
    [{}, { machine: { macs: ['BC:24:11:00:00:05'] } }],
    /this machine is CT 105 \(watch\) on pve2/,
  ],
];
for (const [name, given, expected] of REFUSED)
  test(`a person decides: ${name}`, () => assert.match(why(...given) ?? 'null', expected));

/** pve1 and pve2 are two nodes, and pve1 is silent. Its plug has taken it down before. */
function alone(change: (w: World) => unknown): string | null {
  const w = world().dies('pve1').plug('pve1');
  w.view.leftAlone = { node: 'pve2', other: 'pve1', bootedAt: BOOTED };
  w.state.takesDown['home/pve1'] = { [fenceFingerprint(HTTP_FENCE)]: NOW - HOUR };
  change(w);
  const { inventory, observation, state } = w;
  return whyNotContinueAlone(w.view, { inventory, observation, state })?.why ?? null;
}
const untried = (w: World): unknown => (w.state.takesDown = {});

const ALONE: readonly (readonly [string, (w: World) => unknown, RegExp | null])[] = [
  ['its plug is known to take it down', () => undefined, null],
  ['there are three votes', (w) => [untried(w), delete w.view.leftAlone], null],
  ['a person has said that it is off', (w) => untried(w.reads('pve1', 'off', 'manual')), null],
  [
    'a person has said so of the other one',
    (w) => untried(w.reads('pve2', 'off', 'manual')),
    /has never been seen/,
  ],
  ['no person has said so', (w) => untried(w.reads('pve1', 'unknown', 'manual')), /has never been seen/],
  ['its plug has never been tried', untried, /has never been seen to take it down/],
  ['it has no plug', (w) => delete w.fences['pve1'], /has no fence that could prove it off/],
  ['there is no canary', (w) => (w.observation.canaries = []), /no canary vouches/],
  [
    'the canaries are silent, too',
    (w) => (w.observation.canaries = [probeOf('silent'), probeOf('silent')]),
    /only 0 of 2 canaries answer/,
  ],
  [
    'all canaries are guests of the silent one',
    (w) => {
      w.record('dns', { identity: { ...identityOf(), ips: ['10.0.0.53'] } });
      w.observation.canaries = [{ ...probeOf('silent'), address: '10.0.0.53' }];
    },
    /no canary vouches/,
  ],
  [
    'only the line to the internet is down',
    (w) => {
      w.observation.canaries.push(
        probeOf('silent', 'tcp a.example:443'),
        probeOf('silent', 'tcp b.example:443'),
      );
      w.observation.canaries.push(probeOf('silent', 'tcp c.example:443'));
      w.state.namesOutside = ['tcp a.example:443', 'tcp b.example:443', 'tcp c.example:443'];
    },
    null,
  ],
];
for (const [what, change, expected] of ALONE)
  test(`the last of two nodes ${expected === null ? 'may go on alone' : 'waits'}: ${what}`, () => {
    const said = alone(change);
    if (expected === null) assert.equal(said, null);
    else assert.match(said ?? 'nothing is in the way', expected);
  });
