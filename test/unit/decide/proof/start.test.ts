import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  asIfStopped,
  copyObjections,
  startObjections,
  startProblems,
  type PlannedStart,
} from '../../../../lib/decide/proof/start.ts';
import { formatLineage } from '../../../../lib/model/copies/lineage.ts';
import type { Copy } from '../../../../lib/model/decision.ts';
import { at, configOf, guestOf, lineOf, MINUTE } from '../../../support/decide/parts.ts';
import { world, World } from '../../../support/decide/world.ts';

const ORIGINAL = at('pve1/101@0');
const COPY = at('pve2/1000101@1', { phase: 'restored' });

function problems(
  w: World,
  copy = COPY,
  from: Copy | null = ORIGINAL,
  how: Pick<PlannedStart, 'fromSilent' | 'ranHere' | 'seenStopped'> = {},
): string[] {
  const { inventory, observation, now, state } = w;
  return startProblems({ guest: w.container(), copy, from, inventory, observation, now, state, ...how });
}

/** The original is stopped on an online node, and the copy is restored but not started. */
const ready = (): World =>
  world().stops('pve1', 101).copy({ phase: 'restored' }, 'stopped', false).answers('dns', 'silent');
/** The original's node has failed and is fenced, and the autostart block is set. */
const deadReady = (): World =>
  world().dies('pve1').reads('pve1', 'off').guard('pve1', 101).copy({ phase: 'restored' }, 'stopped', false);

test('the copy may start if the original is stopped with onboot=0 on an online node', () =>
  assert.deepEqual(problems(ready()), []));
test('the copy may start if the original’s node is fenced and its autostart block is set', () =>
  assert.deepEqual(problems(deadReady()), []));

const alive: readonly (readonly [string, RegExp, (w: World) => unknown])[] = [
  ['the original runs', /CT 101 is running/, (w) => w.changeDetail('pve1', 101, { status: 'running' })],
  ['the original has onboot=1', /onboot=1/, (w) => w.changeDetail('pve1', 101, { onboot: true })],
  ['netstat shows the original', /netstat of the node shows/, (w) => w.node('pve1').netstat?.push(101)],
  [
    'netstat shows it on a node without its config',
    /is running on pve3 without a config \(an orphan/,
    (w) => w.node('pve3').netstat?.push(101),
  ],
  [
    'HA wants the original started',
    /requested HA state of ct:101 is started/,
    (w) => w.view.ha.push({ sid: 'ct:101', state: 'started', group: null, comment: '' }),
  ],
  ['HA was not read', /requested HA state is unknown/, (w) => (w.view.haProblem = 'HA entries: 403')],
  ['something responds at its address', /the guest's address is in use/, (w) => w.answers('dns', 'refused')],
  ['the reads are old', /last poll is 60 s old/, (w) => (w.now += MINUTE)],
  ['no node with quorum responds', /no node with quorum responds/, (w) => (w.view.via = null)],
  ['the responding node has no quorum', /no node with quorum responds/, (w) => (w.view.quorate = false)],
  ['the cluster was not seen', /no node with quorum responds/, (w) => (w.observation.clusters = {})],
  ['the target is offline', /node pve2 does not respond/, (w) => (w.node('pve2').online = false)],
  [
    'the target’s API does not respond',
    /node pve2 does not respond/,
    (w) => (w.node('pve2').apiAnswers = false),
  ],
  [
    'the copy can’t be read',
    /cannot be read on pve2/,
    (w) => (w.view.details = w.view.details.filter((d) => d.vmid === 101)),
  ],
  ['the copy runs', /CT 1000101 is running/, (w) => w.changeDetail('pve2', 1_000_101, { status: 'running' })],
  [
    'the copy’s state is not known',
    /state of CT 1000101 is unknown/,
    (w) => w.changeDetail('pve2', 1_000_101, { status: null }),
  ],
  [
    'the HA manager would take the copy over',
    /the HA entry ct:1000101 \(disabled\)/,
    (w) => w.guard('pve2', 1_000_101),
  ],
  ['the copy is locked', /locked \(create\)/, (w) => w.changeDetail('pve2', 1_000_101, { lock: 'create' })],
  [
    'a restore has emptied the copy’s config',
    /CT 1000101 is not completely restored/,
    (w) => w.changeDetail('pve2', 1_000_101, { type: 'qemu', macs: [], config: configOf({ mounts: [] }) }),
  ],
  [
    'there is a later copy',
    /CT 2000101 on pve3 is a newer copy/,
    (w) => w.copy({ epoch: 2, node: 'pve3' }, 'stopped', false),
  ],
  [
    'a failed attempt still runs',
    /CT 2000101 on pve3 is not proven to be off/,
    (w) => w.copy({ epoch: 2, node: 'pve3' }),
  ],
  [
    'a later copy may be on a node that can’t be read',
    /may be a newer copy/,
    (w) => w.view.guests.push(guestOf('pve3', 3_000_101)),
  ],
];
for (const [what, why, change] of alive)
  test(`not started: ${what}`, () => {
    const w = ready();
    change(w);
    assert.match(problems(w).join('; '), why);
  });

test('not started: the reads are old, and there is no other copy that has to be proven stopped', () => {
  const w = world().stops('pve1', 101).answers('dns', 'silent');
  w.now += MINUTE;
  assert.match(problems(w, ORIGINAL, null).join('; '), /last poll is 60 s old/);
});

/** The guest's list has a node in another cluster, which was seen `ageMs` ago. */
function seenElsewhere(w: World, ageMs: number): World {
  w.entry('dns', { nodes: [{ cluster: 'cellar', node: 'pve9' }] });
  w.observation.clusters['cellar'] = { ...new World(['pve9']).view, cluster: 'cellar', at: w.now - ageMs };
  return w;
}

test('not started: a later copy may be in another cluster, which was seen too long ago or not at all', () => {
  assert.deepEqual(problems(seenElsewhere(ready(), 0)), []);
  assert.deepEqual(problems(seenElsewhere(ready(), MINUTE)), ['the last poll is 60 s old']);
  const unseen = seenElsewhere(ready(), 0);
  delete unseen.observation.clusters['cellar'];
  assert.deepEqual(problems(unseen), ['cluster cellar is unreachable and may contain a newer copy of dns']);
});

test('not started: the copy’s own cluster was seen too long ago, even if the inventory no longer names it', () => {
  const w = seenElsewhere(ready(), MINUTE).entry('dns', { nodes: [] });
  assert.match(problems(w, { ...COPY, cluster: 'cellar', node: 'pve9' }).join('; '), /last poll is 60 s old/);
});

test('not started: the source is in a cluster that was not polled', () => {
  const from = { ...ORIGINAL, cluster: 'attic' };
  assert.match(problems(ready(), COPY, from).join('; '), /cluster attic, which contains .* was not polled/);
});

test('not started: the original’s node has recovered since the decision, and has newer data', () => {
  assert.deepEqual(problems(ready(), COPY, ORIGINAL, { fromSilent: true }), [
    'pve1 is back online, and CT 101 on pve1 has newer data than the backup',
  ]);
  assert.deepEqual(problems(deadReady(), COPY, ORIGINAL, { fromSilent: true }), []);
});

test('a copy may be restarted in place even if something responds at its address', () => {
  const w = world().stops('pve1', 101).answers('dns', 'refused');
  assert.match(problems(w, ORIGINAL, null).join(), /the guest's address is in use/);
  assert.deepEqual(problems(w, ORIGINAL, null, { ranHere: true }), []);
});

test('an HA entry that is ignored starts nothing', () => {
  const w = ready();
  w.view.ha.push({ sid: 'ct:1000101', state: 'ignored', group: null, comment: '' });
  assert.deepEqual(problems(w), []);
});

test('an abandoned copy that could not be deleted does not block another', () => {
  const w = ready().copy({ epoch: 2, node: 'pve3', phase: 'restored' }, 'stopped', false);
  assert.match(problems(w).join(), /CT 2000101 on pve3 is a newer copy/);
  const attempt = at('pve3/2000101@2', { phase: 'restored', operation: lineOf().operation });
  assert.deepEqual(problems(w.record('dns', { attempts: [attempt] })), []);
  // The copy's node fails. The copy has had onboot=0 since its restore, so it needs no autostart block.
  w.dies('pve3').reads('pve3', 'off').answers('dns', 'silent');
  assert.deepEqual(problems(w), []);
});

test('before a running copy is stopped, its start is checked as if it were already stopped', () => {
  const w = world();
  assert.match(problems(w, ORIGINAL, null).join('; '), /CT 101 is running; the guest's address is in use/);
  const observation = asIfStopped(w.observation, w.container(), ORIGINAL);
  const { inventory, now, state } = w;
  const stopped = {
    guest: w.container(),
    copy: ORIGINAL,
    from: null,
    inventory,
    observation,
    now,
    state,
  };
  assert.deepEqual(startProblems(stopped), []);
});

const dead: readonly (readonly [string, RegExp, (w: World) => unknown])[] = [
  [
    'the proof is only unreachable',
    /is probably off.* failover\.proof: stopped requires stronger proof/,
    (w) => (w.view.fences = []),
  ],
  [
    'the fence was read long ago',
    /is probably off/,
    (w) => (w.view.fences = w.view.fences.map((f) => ({ ...f, at: 0 }))),
  ],
  ['the autostart block is missing', /the autostart block .* is not in place/, (w) => (w.view.ha = [])],
  [
    'the autostart block’s HA entry was set to started',
    /the HA entry ct:101 \(started\) was not created by ProxWarden/,
    (w) => (w.view.ha = w.view.ha.map((e) => ({ ...e, state: 'started' }))),
  ],
  [
    'no autostart block is possible',
    /lacks the privilege to create HA entries/,
    (w) => {
      w.view.ha = [];
      w.view.mayGuard = false;
    },
  ],
  ['one of its addresses responds', /the guest's address is in use/, (w) => w.answers('dns', 'refused')],
  [
    'fenced is needed',
    /is probably off.* failover\.proof: fenced requires stronger proof/,
    (w) => {
      w.entry('dns', { failover: { proof: 'fenced' } });
      w.view.fences = [];
    },
  ],
];
for (const [what, why, change] of dead)
  test(`not started while the original’s node is down: ${what}`, () => {
    const w = deadReady();
    change(w);
    assert.match(problems(w).join('; '), why);
  });

test('accepts only the risks that the inventory names', () => {
  const offline = deadReady().but((w) => void (w.view.fences = []));
  assert.deepEqual(problems(offline.entry('dns', { failover: { proof: 'offline-accepted' } })), []);
  const risky = deadReady().but((w) => {
    w.view.ha = [];
    w.view.mayGuard = false;
  });
  assert.deepEqual(problems(risky.entry('dns', { failover: { returnRisk: 'accepted' } })), []);
});

test('an original that is no longer listed is still checked, using the journal', () => {
  const gone = ready().but((w) => {
    w.view.guests = w.view.guests.filter((g) => g.vmid !== 101);
    w.view.details = w.view.details.filter((d) => d.vmid !== 101);
  });
  assert.match(problems(gone).join('; '), /CT 101 on pve1 is not proven to be off .*was not read/);
  gone.node('pve3').netstat?.push(101);
  assert.match(
    problems(gone).join('; '),
    /CT 101 is running on pve3 without a config \(an orphan, seen in netstat\)/,
  );
});

test('a start in place needs a proof only for superseded copies', () => {
  const alone = world().stops('pve1', 101).answers('dns', 'silent');
  assert.deepEqual(problems(alone, ORIGINAL, null), []);
  const copied = world().copy().stops('pve2', 1_000_101).stops('pve1', 101).answers('dns', 'silent');
  assert.deepEqual(problems(copied, at('pve2/1000101@1'), null), []);
  assert.match(
    problems(copied.changeDetail('pve1', 101, { status: 'running' }), at('pve2/1000101@1'), null).join(),
    /CT 101 on pve1 is not proven to be off/,
  );
});

test('the original is never started beside its copy', () => {
  const w = world().copy().stops('pve2', 1_000_101).stops('pve1', 101).answers('dns', 'silent');
  assert.match(problems(w, ORIGINAL, null).join(), /CT 1000101 on pve2 is a newer copy/);
});

test('an unstarted copy needs a proof only while its node responds, or before a failover', () => {
  const attempt = at('pve3/2000101@2', { phase: 'restored', operation: lineOf().operation });
  const abandon = (w: World): World =>
    w
      .copy({ epoch: 2, node: 'pve3', phase: 'restored' }, 'stopped', false)
      .record('dns', { attempts: [{ ...attempt, unstarted: true }] });
  const inPlace = (): World => abandon(world().stops('pve1', 101).answers('dns', 'silent'));
  const unproven = /CT 2000101 on pve3 is (not proven to be|probably) off/;
  assert.deepEqual(problems(inPlace().dies('pve3'), ORIGINAL, null), []);
  const started = inPlace().changeDetail('pve3', 2_000_101, { status: 'running' });
  assert.match(problems(started, ORIGINAL, null).join(), unproven);
  assert.match(problems(abandon(ready()).dies('pve3')).join(), unproven);
});

const devices = [
  ['a new copy that a token has restored', 'restored', 'api', '0000:01:00', false],
  ['a new copy with a mapping, restored by a root shell', 'restored', 'shell', 'mapping=gpu', false],
  ['a new copy to which a root shell has given it back', 'restored', 'shell', '0000:01:00', true],
  ['a copy that has been in service', 'live', 'api', '0000:01:00', true],
] as const;
for (const [what, phase, restoreVia, path, mayStart] of devices)
  test(`a device whose loss is accepted ${mayStart ? 'may stay on' : 'blocks the start of'} ${what}`, () => {
    const w = ready()
      .entry('dns', { failover: { restoreVia, acceptLoss: ['hostpci0'] } })
      .changeDetail('pve2', 1_000_101, {
        description: formatLineage(lineOf({ phase })),
        config: configOf({ devices: [{ key: 'hostpci0', path }] }),
      });
    const found = copyObjections({ guest: w.container(), copy: COPY, observation: w.observation });
    assert.deepEqual(
      found.map(({ text }) => text),
      mayStart ? [] : ['CT 1000101 still has hostpci0'],
    );
  });

test('a copy in a cluster that was not polled is neither blamed nor taken for stopped', () => {
  const w = ready();
  const copy = { ...COPY, cluster: 'attic' };
  assert.deepEqual(copyObjections({ guest: w.container(), copy, observation: w.observation }), []);
  assert.deepEqual(asIfStopped(w.observation, w.container(), copy), w.observation);
});

const unreadAt = (node: string, vmid: number) => ({ onbootUnread: [{ node, vmid, why: 'ssh failed' }] });
const missingBlocks = [
  ['its onboot setting was not read', unreadAt('pve1', 101), { isRetried: true, advisesShell: true }],
  ['only another guest was not read', unreadAt('pve1', 102), { isRetried: false, advisesShell: false }],
  ['only another node was not read', unreadAt('pve3', 101), { isRetried: false, advisesShell: false }],
  ['the HA entries were not read', { haProblem: 'no response' }, { isRetried: true, advisesShell: false }],
  [
    'no block is possible, whatever its onboot setting is',
    { ...unreadAt('pve1', 101), mayGuard: false },
    { isRetried: false, advisesShell: false },
  ],
] as const;
for (const [what, patch, expected] of missingBlocks)
  test(`an original without an autostart block ${expected.isRetried ? 'delays' : 'forbids'} the start if ${what}`, () => {
    const w = deadReady();
    Object.assign(w.view, { ha: [] }, patch);
    const { inventory, observation, now, state } = w;
    const found = startObjections({
      guest: w.container(),
      copy: COPY,
      from: ORIGINAL,
      inventory,
      observation,
      now,
      state,
    });
    assert.deepEqual(
      found.map(({ lacksEvidence, next }) => ({
        isRetried: lacksEvidence,
        advisesShell: next !== undefined,
      })),
      [expected],
    );
  });

test('a hibernated VM may be started', () => {
  assert.deepEqual(problems(ready().changeDetail('pve2', 1_000_101, { lock: 'suspended' })), []);
});

test('only the copy that is to be stopped is taken for stopped', () => {
  const w = world().runs('pve1', 102).runs('pve2', 101);
  const { details = [] } = asIfStopped(w.observation, w.container(), ORIGINAL).clusters['home'] ?? {};
  assert.deepEqual(
    details.map(({ status }) => status),
    ['stopped', 'running', 'running'],
  );
});

test('a rollback needs no new proof for an older copy that its journal shows as stopped', () => {
  const w = world().copy().stops('pve2', 1_000_101).answers('dns', 'silent').dies('pve1');
  const source = at('pve2/1000101@1');
  assert.notDeepEqual(problems(w, source, null), []);
  assert.deepEqual(
    problems(w, source, null, { seenStopped: { at: w.now - MINUTE, copies: [ORIGINAL] } }),
    [],
  );
});
