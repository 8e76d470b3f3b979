import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isGuardInPlace, isGuardTestedOn, guardObstacle } from '../../../lib/decide/copies/ha-guard.ts';
import { decideRetirement } from '../../../lib/decide/proof/autostart-block.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { copyOf, MINUTE, NOW } from '../../support/decide/parts.ts';
import { world, type World } from '../../support/decide/world.ts';

interface Expected {
  readonly retire: ReturnType<typeof decideRetirement>['retire'];
  readonly ok: boolean;
  readonly settled: boolean;
}
const GUARD: Expected = { retire: 'ha-guard', ok: true, settled: false };
const REFUSED: Expected = { retire: 'nothing-to-do', ok: false, settled: false };
const ACCEPTED: Expected = { retire: 'risk-accepted', ok: true, settled: true };

const dead = (): World => world().dies('pve1');
/** A cluster whose nodes have these versions. */
const upgrading = (...versions: readonly string[]): World =>
  dead().but((w) =>
    w.view.nodes.forEach((node, index) => {
      const text = versions[index];
      if (text !== undefined) node.version = { text, readAt: 0 };
    }),
  );
const nine = (): World => dead().but((w) => void (w.view.version = '9.0.3'));
const entry = { sid: 'ct:101', state: 'disabled', group: 'ours', comment: '' };

const obstacles: readonly (readonly [string, RegExp, World])[] = [
  [
    'the token lacks the privilege',
    /lacks the privilege to create HA entries/,
    dead().but((w) => void (w.view.mayGuard = false)),
  ],
  [
    'the token’s privileges are unknown',
    /privilege to create HA entries could not be checked/,
    dead().but((w) => void (w.view.mayGuard = null)),
  ],
  ['HA could not be read', /HA entries: 403/, dead().but((w) => void (w.view.haProblem = 'HA entries: 403'))],
  [
    'Proxmox VE 9, and the token lacks the privilege',
    /lacks the privilege to create HA entries/,
    nine().but((w) => void (w.view.mayGuard = false)),
  ],
  [
    'Proxmox VE 9, with an entry that isn’t ours',
    /entry ct:101 \(disabled\) was not created by ProxWarden/,
    nine().but((w) => w.view.ha.push({ ...entry, group: null })),
  ],
  [
    'HA is disarmed, and ignores its entries',
    /HA is disarmed with resource-mode=ignore/,
    nine().but((w) => void (w.view.haIgnoresEntries = true)),
  ],
  [
    'an upgrade is in progress',
    /a cluster that mixes Proxmox VE 8\.4\.1 and 9\.0\.3/,
    upgrading('8.4.1', '8.4.1', '9.0.3'),
  ],
  [
    'the failed node was already upgraded',
    /mixes Proxmox VE 8\.4\.1 and 9\.0\.3/,
    upgrading('9.0.3', '8.4.1', '8.4.1'),
  ],
  [
    'a future Proxmox VE version',
    /has not been tested on Proxmox VE 10\.0\.1/,
    dead().but((w) => void (w.view.version = '10.0.1')),
  ],
  ['an unknown version', /an unknown version of Proxmox VE/, dead().but((w) => void (w.view.version = null))],
  [
    'a stand-alone node',
    /a stand-alone node has no HA manager/,
    dead().but((w) => void (w.view.standalone = true)),
  ],
  [
    'an entry that isn’t ours',
    /entry ct:101 \(disabled\) was not created by ProxWarden/,
    dead().but((w) => w.view.ha.push(entry)),
  ],
];

for (const [what, why, w] of obstacles) {
  test(`no autostart block: ${what}`, () => check(w, REFUSED, why));
  test(`suggests accepting the risk only if no step avoids it: ${what}`, () => {
    const { flip } = decideRetirement(w.guests['dns'] ?? assert.fail(), copyOf(), w.view, false, w).gate;
    assert.equal(textOf(flip)?.includes('returnRisk'), guardObstacle(w.view, copyOf())?.fix === null);
  });
  test(`accepted in the inventory: ${what}`, () =>
    check(w.entry('dns', { failover: { returnRisk: 'accepted' } }), ACCEPTED, why));
}

function check(w: World, expected: Expected, evidence: RegExp, alive = false, what = ''): void {
  const { retire, gate, settled } = decideRetirement(w.container(), copyOf(), w.view, alive, w);
  assert.deepEqual({ retire, ok: gate.ok, settled }, expected, `${what} ${gate.evidence}`);
  assert.match(gate.evidence, evidence);
  assert.equal(gate.flip === null, gate.ok);
}

test('an original on a failed node gets an autostart block where possible', () =>
  check(dead(), GUARD, /CT 101 on pve1 will get an autostart block/));
test('accepting the risk does not replace a possible autostart block', () =>
  check(
    dead().entry('dns', { failover: { returnRisk: 'accepted' } }),
    { ...GUARD, settled: true },
    /will get an autostart block/,
  ));
test('every 9.x uses an HA rule for the autostart block, and completes a partial one', () => {
  for (const version of ['9.0.3', '9.1.10', '9.2.1'])
    check(
      dead().but((w) => void (w.view.version = version)),
      GUARD,
      /CT 101 on pve1 will get an autostart block/,
    );
  for (const state of ['ignored', 'disabled'])
    check(
      nine().but((w) => w.view.ha.push({ ...entry, state, group: null, comment: 'ProxWarden guard, op-1' })),
      GUARD,
      /CT 101 on pve1 will get an autostart block/,
    );
});
test('an autostart block by HA group counts as absent once one node runs 9.x', () => {
  const w = upgrading('8.4.1', '8.4.1', '9.0.3').guard('pve1', 101);
  assert.equal(isGuardInPlace(w.view, 'pve1', 101), false);
  check(w, REFUSED, /a cluster that mixes Proxmox VE/);
});
test('with autostart: proxwarden, onboot=0 read just before the node failed is enough', () => {
  const KNOWN: Expected = { retire: 'onboot-known-off', ok: true, settled: true };
  const off = (autostart: 'pve' | 'proxwarden', readAt: number | null, seenAt: number | null): World => {
    const w = dead().entry('dns', { failover: { autostart } });
    w.view.mayGuard = false;
    w.record('dns', { onbootOff: readAt === null ? {} : { 'home/pve1/101': readAt } });
    if (seenAt !== null) w.state.lastSeenOnline['home/pve1'] = seenAt;
    return w;
  };
  check(
    off('proxwarden', NOW - 9 * MINUTE, NOW - 9 * MINUTE),
    KNOWN,
    /had onboot=0 when its node last responded/,
  );
  check(off('proxwarden', NOW - 9 * MINUTE, NOW - 6 * MINUTE), KNOWN, /had onboot=0/);
  for (const [what, w] of [
    ['the inventory does not set autostart: proxwarden', off('pve', NOW - MINUTE, NOW - MINUTE)],
    ['onboot was 1 or unknown', off('proxwarden', null, NOW - MINUTE)],
    ['the node was seen long after that', off('proxwarden', NOW - 9 * MINUTE, NOW - 5 * MINUTE)],
    ['a lost state', off('proxwarden', NOW - MINUTE, null)],
    [
      'the reading is of another copy',
      off('proxwarden', null, NOW).record('dns', {
        onbootOff: { 'home/pve1/102': NOW, 'attic/pve1/101': NOW },
      }),
    ],
  ] as const)
    check(w, REFUSED, /lacks the privilege to create HA entries/, false, what);
});
test('sets the autostart block where possible, even if a known onboot=0 is enough', () => {
  const w = dead().entry('dns', { failover: { autostart: 'proxwarden' } });
  w.record('dns', { onbootOff: { 'home/pve1/101': NOW } });
  w.state.lastSeenOnline['home/pve1'] = NOW;
  check(w, { retire: 'ha-guard', ok: true, settled: true }, /will get an autostart block/);
});
/** The token cannot set an autostart block, but root can write on the other nodes, and pve1 has a fence. */
const byRoot = (): World =>
  dead().but((w) => void Object.assign(w.view, { mayGuard: false, offByShell: ['pve1'] }));

test('needs no HA privilege if a root shell can turn onboot off', () => {
  check(byRoot(), GUARD, /CT 101 on pve1 will get an autostart block/);
  check(
    byRoot().but((w) => void (w.view.onbootOff = [{ node: 'pve1', vmid: 101 }])),
    { ...GUARD, settled: true },
    /has onboot=0/,
  );
});
const NOT_BY_ROOT: readonly (readonly [string, RegExp, (w: World) => unknown])[] = [
  [
    'its node has no fence',
    /lacks the privilege to create HA entries/,
    (w) => (w.view.offByShell = ['pve2']),
  ],
  [
    'its node may still be running',
    /lacks the privilege to create HA entries/,
    (w) => w.entry('dns', { failover: { proof: 'offline-accepted' } }),
  ],
  ['there is an HA entry that isn’t ours', /was not created by ProxWarden/, (w) => w.view.ha.push(entry)],
  ['the HA entries are not known', /HA entries: 403/, (w) => (w.view.haProblem = 'HA entries: 403')],
  ['a stand-alone node', /a stand-alone node has no HA manager/, (w) => (w.view.standalone = true)],
];
for (const [what, why, change] of NOT_BY_ROOT)
  test(`a root shell cannot keep the original stopped: ${what}`, () => {
    const w = byRoot();
    change(w);
    check(w, REFUSED, why);
  });

test('an existing autostart block is enough', () =>
  check(dead().guard('pve1', 101), { retire: 'ha-guard', ok: true, settled: true }, /in place/));
test('an original on an online node gets onboot=0', () =>
  check(world(), { retire: 'onboot-off', ok: true, settled: false }, /will be stopped/, true));

const spoilt: readonly (readonly [string, (w: World) => void])[] = [
  ['its entry is started', (w) => void Object.assign(w.view.ha[0] ?? {}, { state: 'started' })],
  ['its entry is ignored', (w) => void Object.assign(w.view.ha[0] ?? {}, { state: 'ignored' })],
  ['its entry is in no group', (w) => void Object.assign(w.view.ha[0] ?? {}, { group: null })],
  ['its group is not restricted', (w) => void Object.assign(w.view.haGroups[0] ?? {}, { restricted: false })],
  [
    'its group contains another node instead',
    (w) => void Object.assign(w.view.haGroups[0] ?? {}, { nodes: ['pve2'] }),
  ],
  ['its group contains an additional node', (w) => w.view.haGroups[0]?.nodes.push('pve2')],
  ['its group is gone', (w) => void w.view.haGroups.splice(0)],
  ['it belongs to another guest', (w) => void Object.assign(w.view.ha[0] ?? {}, { sid: 'ct:102' })],
];
for (const [what, spoil] of spoilt)
  test(`not a valid autostart block: ${what}`, () => {
    const w = dead().guard('pve1', 101);
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), true);
    spoil(w);
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), false);
  });

/** The autostart block uses our rule, or one that was migrated from our group. */
const byRule = (name = 'pw-guard-pve1-101'): World =>
  nine().but(({ view }) => {
    view.ha.push({ sid: 'ct:101', state: 'disabled', group: null, comment: 'ProxWarden guard, op-1' });
    view.haRules.push({
      rule: name,
      type: 'node-affinity',
      nodes: ['pve1'],
      resources: ['ct:101'],
      strict: true,
      disabled: false,
    });
  });

test('an existing autostart block by rule is enough, even if it was migrated from a group', () => {
  const migrated = byRule('ha-group-pw-guard-pve1').but((w) => w.view.haRules[0]?.resources.push('ct:102'));
  for (const w of [byRule(), migrated]) {
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), true);
    check(w, { retire: 'ha-guard', ok: true, settled: true }, /in place/);
  }
});

const spoiltRules: readonly (readonly [string, (w: World) => void])[] = [
  ['its entry is ignored', (w) => void Object.assign(w.view.ha[0] ?? {}, { state: 'ignored' })],
  ['HA is disarmed, and ignores it', (w) => void (w.view.haIgnoresEntries = true)],
  ['its rule is gone', (w) => void w.view.haRules.splice(0)],
  ['its rule is disabled', (w) => void Object.assign(w.view.haRules[0] ?? {}, { disabled: true })],
  ['its rule is not strict', (w) => void Object.assign(w.view.haRules[0] ?? {}, { strict: false })],
  ['its rule contains an additional node', (w) => w.view.haRules[0]?.nodes.push('pve2')],
  [
    'its rule belongs to another guest',
    (w) => void Object.assign(w.view.haRules[0] ?? {}, { resources: ['ct:102'] }),
  ],
  [
    'its rule is of another kind',
    (w) => void Object.assign(w.view.haRules[0] ?? {}, { type: 'resource-affinity' }),
  ],
];
for (const [what, spoil] of spoiltRules)
  test(`not a valid autostart block by rule: ${what}`, () => {
    const w = byRule();
    spoil(w);
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), false);
  });

test('the autostart block counts as measured only on 8.x and 9.x', () => {
  assert.deepEqual(
    ['8.0', '8.4.21', '9.0', '9.1.10', '9.2', '10.0', '18.1', '7.4', null].map(isGuardTestedOn),
    [true, true, true, true, true, false, false, false, false],
  );
});
