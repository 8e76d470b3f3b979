import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isGuardInPlace, isGuardTestedOn, guardObstacle } from '../../lib/decide/nodes/ha-guard.ts';
import { decideRetirement } from '../../lib/decide/proof/autostart-block.ts';
import { copyOf, MINUTE, NOW } from './parts.ts';
import { world, type World } from './world.ts';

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
  ['the token may not', /may not write HA entries/, dead().but((w) => void (w.view.mayGuard = false))],
  [
    'whether the token may is not known',
    /not known whether/,
    dead().but((w) => void (w.view.mayGuard = null)),
  ],
  ['HA could not be read', /HA entries: 403/, dead().but((w) => void (w.view.haProblem = 'HA entries: 403'))],
  [
    'Proxmox VE 9, where the token may not',
    /may not write HA entries/,
    nine().but((w) => void (w.view.mayGuard = false)),
  ],
  [
    'Proxmox VE 9, with an entry that isn’t ours',
    /entry ct:101 \(disabled\) that isn't ours/,
    nine().but((w) => w.view.ha.push({ ...entry, group: null })),
  ],
  [
    'HA is disarmed, and passes over its entries',
    /HA is disarmed with resource-mode=ignore/,
    nine().but((w) => void (w.view.haIgnoresEntries = true)),
  ],
  [
    'an upgrade under way',
    /a cluster that runs Proxmox VE 8\.4\.1 and 9\.0\.3 side by side/,
    upgrading('8.4.1', '8.4.1', '9.0.3'),
  ],
  [
    'the dead node had been upgraded already',
    /8\.4\.1 and 9\.0\.3 side by side/,
    upgrading('9.0.3', '8.4.1', '8.4.1'),
  ],
  [
    'a Proxmox VE that nobody knows yet',
    /has not been measured on Proxmox VE 10\.0\.1/,
    dead().but((w) => void (w.view.version = '10.0.1')),
  ],
  ['an unknown version', /an unknown Proxmox VE/, dead().but((w) => void (w.view.version = null))],
  ['a stand-alone node', /no HA manager elsewhere/, dead().but((w) => void (w.view.standalone = true))],
  [
    'an entry that isn’t ours',
    /entry ct:101 \(disabled\) that isn't ours/,
    dead().but((w) => w.view.ha.push(entry)),
  ],
];

for (const [what, why, w] of obstacles) {
  test(`no guard: ${what}`, () => check(w, REFUSED, why));
  test(`the risk is named only where no step avoids it: ${what}`, () => {
    const { flip } = decideRetirement(
      w.guests['dns'] ?? assert.fail(),
      copyOf(),
      w.view,
      false,
      w.state,
    ).gate;
    assert.equal(flip?.includes('returnRisk'), guardObstacle(w.view, copyOf())?.fix === null);
  });
  test(`accepted by name: ${what}`, () =>
    check(w.entry('dns', { failover: { returnRisk: 'accepted' } }), ACCEPTED, why));
}

function check(w: World, expected: Expected, evidence: RegExp, alive = false, what = ''): void {
  const { retire, gate, settled } = decideRetirement(w.container(), copyOf(), w.view, alive, w.state);
  assert.deepEqual({ retire, ok: gate.ok, settled }, expected, `${what} ${gate.evidence}`);
  assert.match(gate.evidence, evidence);
  assert.equal(gate.flip === null, gate.ok);
}

test('a dead original gets the guard where that is possible', () =>
  check(dead(), GUARD, /CT 101 on pve1 will be kept from/));
test('where it is possible, accepting the risk does not replace it', () =>
  check(
    dead().entry('dns', { failover: { returnRisk: 'accepted' } }),
    { ...GUARD, settled: true },
    /will be kept from/,
  ));
test('on 9.x a guard by rule does the same, whatever the second number; one that is half-made is completed', () => {
  for (const version of ['9.0.3', '9.1.10', '9.2.1'])
    check(
      dead().but((w) => void (w.view.version = version)),
      GUARD,
      /CT 101 on pve1 will be kept from/,
    );
  for (const state of ['ignored', 'disabled'])
    check(
      nine().but((w) => w.view.ha.push({ ...entry, state, group: null, comment: 'ProxWarden guard, op-1' })),
      GUARD,
      /CT 101 on pve1 will be kept from/,
    );
});
test('a guard of a group counts as absent once one node runs 9.x', () => {
  const w = upgrading('8.4.1', '8.4.1', '9.0.3').guard('pve1', 101);
  assert.equal(isGuardInPlace(w.view, 'pve1', 101), false);
  check(w, REFUSED, /side by side/);
});
test('autostart: proxwarden: onboot=0 that its node said right before it fell silent settles it', () => {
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
    /had onboot=0 when its node last answered/,
  );
  check(off('proxwarden', NOW - 9 * MINUTE, NOW - 6 * MINUTE), KNOWN, /had onboot=0/);
  for (const [what, w] of [
    ['the inventory does not say so by name', off('pve', NOW - MINUTE, NOW - MINUTE)],
    ['it had onboot=1, or nobody knows', off('proxwarden', null, NOW - MINUTE)],
    ['the node was seen long after that', off('proxwarden', NOW - 9 * MINUTE, NOW - 5 * MINUTE)],
    ['a lost state', off('proxwarden', NOW - MINUTE, null)],
    [
      'it is of another of its copies',
      off('proxwarden', null, NOW).record('dns', {
        onbootOff: { 'home/pve1/102': NOW, 'attic/pve1/101': NOW },
      }),
    ],
  ] as const)
    check(w, REFUSED, /may not write HA entries/, false, what);
});
test('where the guard can be set, it is set beside a known onboot=0, which settles it all the same', () => {
  const w = dead().entry('dns', { failover: { autostart: 'proxwarden' } });
  w.record('dns', { onbootOff: { 'home/pve1/101': NOW } });
  w.state.lastSeenOnline['home/pve1'] = NOW;
  check(w, { retire: 'ha-guard', ok: true, settled: true }, /will be kept from/);
});
/** The token may not set a guard, but root may write on the other nodes, and pve1 has a fence. */
const byRoot = (): World =>
  dead().but((w) => void Object.assign(w.view, { mayGuard: false, offByShell: ['pve1'] }));

test('where a root shell turns its onboot off, nobody has to be allowed to set a guard', () => {
  check(byRoot(), GUARD, /CT 101 on pve1 will be kept from/);
  check(
    byRoot().but((w) => void (w.view.onbootOff = [{ node: 'pve1', vmid: 101 }])),
    { ...GUARD, settled: true },
    /has onboot=0/,
  );
});
const NOT_BY_ROOT: readonly (readonly [string, RegExp, (w: World) => unknown])[] = [
  ['its node has no fence', /may not write HA entries/, (w) => (w.view.offByShell = ['pve2'])],
  [
    'its node may still live',
    /may not write HA entries/,
    (w) => w.entry('dns', { failover: { proof: 'offline-accepted' } }),
  ],
  ['there is an HA entry that isn’t ours', /that isn't ours/, (w) => w.view.ha.push(entry)],
  ['the HA entries are not known', /HA entries: 403/, (w) => (w.view.haProblem = 'HA entries: 403')],
  ['a stand-alone node', /no HA manager elsewhere/, (w) => (w.view.standalone = true)],
];
for (const [what, why, change] of NOT_BY_ROOT)
  test(`a root shell keeps it down only where it can: ${what}`, () => {
    const w = byRoot();
    change(w);
    check(w, REFUSED, why);
  });

test('a guard in place settles it', () =>
  check(dead().guard('pve1', 101), { retire: 'ha-guard', ok: true, settled: true }, /in place/));
test('a living original gets onboot=0', () =>
  check(world(), { retire: 'onboot-off', ok: true, settled: false }, /will be stopped/, true));

const spoilt: readonly (readonly [string, (w: World) => void])[] = [
  ['its entry is started', (w) => void Object.assign(w.view.ha[0] ?? {}, { state: 'started' })],
  ['its entry is ignored', (w) => void Object.assign(w.view.ha[0] ?? {}, { state: 'ignored' })],
  ['its entry is in no group', (w) => void Object.assign(w.view.ha[0] ?? {}, { group: null })],
  ['its group is not restricted', (w) => void Object.assign(w.view.haGroups[0] ?? {}, { restricted: false })],
  ['its group holds another node', (w) => void Object.assign(w.view.haGroups[0] ?? {}, { nodes: ['pve2'] })],
  ['its group holds one more node', (w) => w.view.haGroups[0]?.nodes.push('pve2')],
  ['its group is gone', (w) => void w.view.haGroups.splice(0)],
  ['it is another container’s', (w) => void Object.assign(w.view.ha[0] ?? {}, { sid: 'ct:102' })],
];
for (const [what, spoil] of spoilt)
  test(`no inert guard: ${what}`, () => {
    const w = dead().guard('pve1', 101);
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), true);
    spoil(w);
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), false);
  });

/** The guard uses a rule of ours, or one that a migration has made from our group. */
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

test('a guard by rule in place settles it, also one that was a group before its migration', () => {
  const migrated = byRule('ha-group-pw-guard-pve1').but((w) => w.view.haRules[0]?.resources.push('ct:102'));
  for (const w of [byRule(), migrated]) {
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), true);
    check(w, { retire: 'ha-guard', ok: true, settled: true }, /in place/);
  }
});

const spoiltRules: readonly (readonly [string, (w: World) => void])[] = [
  ['its entry is ignored', (w) => void Object.assign(w.view.ha[0] ?? {}, { state: 'ignored' })],
  ['HA is disarmed, and passes over it', (w) => void (w.view.haIgnoresEntries = true)],
  ['its rule is gone', (w) => void w.view.haRules.splice(0)],
  ['its rule is off', (w) => void Object.assign(w.view.haRules[0] ?? {}, { disabled: true })],
  ['its rule is not strict', (w) => void Object.assign(w.view.haRules[0] ?? {}, { strict: false })],
  ['its rule holds one more node', (w) => w.view.haRules[0]?.nodes.push('pve2')],
  [
    'its rule is another container’s',
    (w) => void Object.assign(w.view.haRules[0] ?? {}, { resources: ['ct:102'] }),
  ],
  [
    'its rule is of another kind',
    (w) => void Object.assign(w.view.haRules[0] ?? {}, { type: 'resource-affinity' }),
  ],
];
for (const [what, spoil] of spoiltRules)
  test(`no inert guard by rule: ${what}`, () => {
    const w = byRule();
    spoil(w);
    assert.equal(isGuardInPlace(w.view, 'pve1', 101), false);
  });

test('the guard is measured on 8.x and 9.x and nowhere else', () => {
  assert.deepEqual(
    ['8.0', '8.4.21', '9.0', '9.1.10', '9.2', '10.0', '18.1', '7.4', null].map(isGuardTestedOn),
    [true, true, true, true, true, false, false, false, false],
  );
});
