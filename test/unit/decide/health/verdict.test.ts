import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assess } from '../../../../lib/decide/decide.ts';
import { probesPass } from '../../../../lib/decide/health/verdict.ts';
import type { Verdict } from '../../../../lib/model/decision.ts';
import type { Inventory } from '../../../../lib/model/inventory/inventory.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import { configOf, containerOf, NOW, probeOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

function verdictOf(w: World, name = 'dns'): Verdict {
  const found = assess(w.inventory, w.observation, w.state).find((a) => a.guest.name === name);
  assert.ok(found !== undefined);
  return found.verdict;
}

const stopTask = { type: 'vzstop', user: 'root@pam', endedAt: NOW - 60_000, ok: true };
const lost = probeOf('silent', 'ping 10.0.0.1');

/** Four more guests on online nodes, of which `failing` fail. */
function neighbours(w: World, failing: number): World {
  for (const index of [0, 1, 2, 3]) {
    const name = `c${index}`;
    w.has({ name, vmid: 110 + index }, 'pve3');
    if (index < failing) w.answers(name, 'silent');
  }
  return w;
}

/** A container with two checks. */
function asked(require: 'all' | 'any', ...how: readonly Parameters<typeof probeOf>[0][]): World {
  return world()
    .entry('dns', { require })
    .but((w) => void (w.observation.probes['dns'] = how.map((each) => probeOf(each))));
}

const rows: readonly (readonly [string, Verdict['kind'], RegExp, World])[] = [
  ['all checks pass', 'healthy', /1 of 1 checks pass, slowest 3 ms/, world()],
  ['a check is refused', 'unhealthy', /connection refused/, world().answers('dns', 'refused')],
  ['its node is known offline', 'unhealthy', /node pve1 is offline/, world().dies('pve1')],
  [
    'the guest stopped unexpectedly',
    'unhealthy',
    /^stopped on pve1/,
    world().answers('dns', 'silent').stops('pve1', 101),
  ],
  [
    'an operator stopped it',
    'stopped-by-hand',
    /stopped by root@pam \(vzstop\)/,
    world().answers('dns', 'silent').stops('pve1', 101, { lastTask: stopTask }),
  ],
  [
    'an operator shut it down',
    'stopped-by-hand',
    /vzshutdown/,
    world()
      .answers('dns', 'silent')
      .stops('pve1', 101, { lastTask: { ...stopTask, type: 'vzshutdown' } }),
  ],
  [
    'the stop failed',
    'unhealthy',
    /stopped on pve1/,
    world()
      .answers('dns', 'silent')
      .stops('pve1', 101, { lastTask: { ...stopTask, ok: false } }),
  ],
  [
    'its last task was a start',
    'unhealthy',
    /stopped on pve1/,
    world()
      .answers('dns', 'silent')
      .stops('pve1', 101, { lastTask: { ...stopTask, type: 'vzstart' } }),
  ],
  [
    'ProxWarden stopped it',
    'unhealthy',
    /stopped on pve1/,
    world()
      .answers('dns', 'silent')
      .stops('pve1', 101, { lastTask: { ...stopTask, ours: true } }),
  ],
  [
    'its node failed after an operator had stopped it',
    'stopped-by-hand',
    /stopped by root@pam; pve1 cannot be queried now/,
    world().stops('pve1', 101).dies('pve1').record('dns', { stoppedByHand: 'stopped by root@pam' }),
  ],
  [
    'its node failed after it had been seen running again',
    'unhealthy',
    /pve1 is offline/,
    world().dies('pve1').record('dns', { stoppedByHand: 'stopped by root@pam' }),
  ],
  [
    'it runs again after a manual stop',
    'unhealthy',
    /connection refused/,
    world().answers('dns', 'refused').changeDetail('pve1', 101, { lastTask: stopTask }),
  ],
  [
    'fewer than half of the canaries respond',
    'inconclusive',
    /only 0 of 2 canaries respond/,
    world()
      .dies('pve1')
      .but((w) => w.observation.canaries.splice(0, 2, lost, lost)),
  ],
  [
    'half of the canaries respond',
    'unhealthy',
    /offline/,
    world()
      .dies('pve1')
      .but((w) => w.observation.canaries.splice(0, 1, lost)),
  ],
  [
    'there are no canaries',
    'unhealthy',
    /offline/,
    world()
      .dies('pve1')
      .but((w) => w.observation.canaries.splice(0, 2)),
  ],
  [
    'there is no quorate view',
    'inconclusive',
    /no node with quorum responds/,
    world()
      .answers('dns', 'silent')
      .but((w) => {
        w.view.via = null;
      }),
  ],
  [
    'the cluster was not observed',
    'inconclusive',
    /no node with quorum responds/,
    world()
      .answers('dns', 'silent')
      .but((w) => {
        w.observation.clusters = {};
      }),
  ],
  [
    'two quorate views differ',
    'inconclusive',
    /no response .*, but the nodes of cluster home disagree \(.* sees pve2, pve3; .* sees pve3/,
    world()
      .dies('pve1')
      .but((w) => void Object.assign(w.view.endpoints[2] ?? {}, { online: ['pve3'] })),
  ],
  [
    'the others report its node offline, but the node’s API responds',
    'inconclusive',
    /cluster home reports pve1 as offline although its API responds/,
    world()
      .dies('pve1')
      .but((w) => void Object.assign(w.view.endpoints[0] ?? {}, { ok: true })),
  ],
  [
    'the views disagree only about another node',
    'unhealthy',
    /node pve1 is offline/,
    world()
      .dies('pve1')
      .but((w) => {
        w.node('pve3').online = false;
        for (const endpoint of w.view.endpoints) endpoint.online = ['pve2'];
        Object.assign(w.view.endpoints[2] ?? {}, { quorate: false });
      }),
  ],
  [
    'two quorate views differ, and it passes its checks',
    'healthy',
    /checks pass/,
    world().but((w) => void Object.assign(w.view.endpoints[2] ?? {}, { online: ['pve3'] })),
  ],
  [
    'the vmid is not in the cluster',
    'inconclusive',
    /vmid 101 was not found in cluster home/,
    world()
      .answers('dns', 'silent')
      .but((w) => {
        w.view.guests = [];
      }),
  ],
  [
    'it was not checked in this run',
    'inconclusive',
    /not checked/,
    world().but((w) => {
      w.observation.probes = {};
    }),
  ],
  [
    'most guests on online nodes fail with it',
    'inconclusive',
    /3 of 5 services on online nodes are failing/,
    neighbours(world().answers('dns', 'silent'), 2),
  ],
  ['a minority fails with it', 'unhealthy', /refused/, neighbours(world().answers('dns', 'refused'), 1)],
  [
    'most fail on online nodes, but its own node is known offline',
    'unhealthy',
    /node pve1 is offline/,
    neighbours(world().dies('pve1'), 3),
  ],
  [
    'most fail, but the cluster reports it stopped',
    'unhealthy',
    /stopped on pve1/,
    neighbours(world().answers('dns', 'silent').stops('pve1', 101), 3),
  ],
  [
    'its name cannot be looked up',
    'inconclusive',
    /name not found: dns\.home, so the state of the service is unknown/,
    world().answers('dns', 'unasked'),
  ],
  [
    'one check could not run, and the other was refused',
    'unhealthy',
    /connection refused \(and 1 more\)/,
    asked('all', 'unasked', 'refused'),
  ],
  [
    'with require: any, one check was refused and the other could not run',
    'inconclusive',
    /refused \(and 1 more\), so the state of the service is unknown/,
    asked('any', 'refused', 'unasked'),
  ],
  [
    'one check passes, and the other could not run',
    'inconclusive',
    /name not found/,
    asked('all', 'ok', 'unasked'),
  ],
  [
    'its name cannot be looked up, and its node is known offline',
    'unhealthy',
    /node pve1 is offline/,
    world().dies('pve1').answers('dns', 'unasked'),
  ],
  [
    'its name cannot be looked up, and it is stopped',
    'unhealthy',
    /stopped on pve1/,
    world().stops('pve1', 101).answers('dns', 'unasked'),
  ],
  ['it is the only one, and fails', 'unhealthy', /refused/, world().answers('dns', 'refused')],
];
for (const [what, kind, reason, w] of rows)
  test(`${kind}: ${what}`, () => {
    const verdict = verdictOf(w);
    assert.equal(verdict.kind, kind, verdict.reason);
    assert.match(verdict.reason, reason);
  });

test('passed checks count even without a view', () => {
  const w = world().but((x) => {
    x.view.via = null;
    x.observation.canaries = [lost, lost];
  });
  assert.equal(verdictOf(w).kind, 'healthy');
});

test('guests on failed nodes do not count toward a mass failure', () => {
  const w = neighbours(world().answers('dns', 'refused'), 0);
  for (const name of ['x', 'y', 'z']) w.has({ name, vmid: 120 + name.charCodeAt(0) }, 'pve2');
  w.dies('pve2');
  assert.equal(verdictOf(w).kind, 'unhealthy');
});

for (const [what, silent, kind] of [
  [
    'a node that has just failed explains its guests’ failures before it is reported offline',
    ['pve1'],
    'unhealthy',
  ],
  ['a majority of unresponsive nodes explains nothing', ['pve1', 'pve2'], 'inconclusive'],
] as const)
  test(`nodes: ${what}`, () => {
    const w = world().answers('dns', 'silent').has({ name: 'web', vmid: 102 }).answers('web', 'silent');
    w.has({ name: 'db', vmid: 103 }, 'pve3');
    for (const node of silent) w.node(node).apiAnswers = false;
    assert.equal(verdictOf(w).kind, kind);
  });

test('a node that only a stand-alone view misses is not known offline', () => {
  const w = neighbours(world().dies('pve1'), 3).but((x) => {
    x.view.standalone = true;
  });
  assert.equal(verdictOf(w).kind, 'inconclusive');
});

test('`off` is not assessed at all', () => {
  const w = world().entry('dns', { mode: 'off' });
  assert.deepEqual(assess(w.inventory, w.observation, w.state), []);
});

test('require: all needs every check, any needs one, and an empty list does not pass', () => {
  const mixed = [probeOf('ok'), probeOf('silent')];
  assert.equal(probesPass(containerOf({ require: 'all' }), mixed), false);
  assert.equal(probesPass(containerOf({ require: 'any' }), mixed), true);
  assert.equal(probesPass(containerOf({ require: 'any' }), [probeOf('refused')]), false);
  assert.equal(probesPass(containerOf({ require: 'all' }), []), false);
  assert.equal(probesPass(containerOf({ require: 'any' }), []), false);
});

/** Another cluster, `away`, with `total` containers of which `failing` fail, and a canary of its own. */
function besideAnother(
  w: World,
  { seen, failing, total }: { seen: boolean; failing: number; total: number },
): ReturnType<typeof assess> {
  const { inventory, observation } = w;
  const home = inventory.clusters['home'];
  const view = observation.clusters['home'];
  assert.ok(home !== undefined && view !== undefined);
  const canary = (label: string) =>
    ({ kind: 'ping', host: label, label, timeoutMs: 1, attempts: 1 }) as const;
  const names = Array.from({ length: total }, (_, index) => `a${index}`);
  const all: Inventory = {
    ...inventory,
    clusters: {
      home: { ...home, canaries: [canary('ping home')] },
      away: { ...home, name: 'away', canaries: [canary('ping away'), canary('ping far')] },
    },
    guests: {
      ...inventory.guests,
      ...Object.fromEntries(
        names.map((name, index) => [name, containerOf({ name, vmid: 200 + index, cluster: 'away' })]),
      ),
    },
  };
  const probes = Object.fromEntries(
    names.map((name, index) => [name, [probeOf(index < failing ? 'silent' : 'ok')]]),
  );
  return assess(
    all,
    {
      ...observation,
      canaries: [
        probeOf('ok', 'ping home'),
        probeOf(seen ? 'ok' : 'silent', 'ping away'),
        probeOf(seen ? 'ok' : 'silent', 'ping far'),
      ],
      probes: { ...observation.probes, ...probes },
      clusters: {
        ...observation.clusters,
        away: seen
          ? { ...view, cluster: 'away', guests: [], details: [], lineages: [] }
          : { ...view, cluster: 'away', via: null, quorate: false, nodes: [], guests: [], details: [] },
      },
    },
    w.state,
  );
}

function kindOf(found: ReturnType<typeof assess>, name: string): string | undefined {
  return found.find((a) => a.guest.name === name)?.verdict.kind;
}

test('an unreachable cluster, with its canaries and guests, does not block another cluster', () => {
  const found = besideAnother(neighbours(world().answers('dns', 'refused'), 0), {
    seen: false,
    failing: 9,
    total: 9,
  });
  assert.deepEqual([kindOf(found, 'dns'), kindOf(found, 'a0')], ['unhealthy', 'inconclusive']);
});

test('health is inconclusive if most guests of all reachable clusters fail', () => {
  const found = besideAnother(neighbours(world().answers('dns', 'silent'), 0), {
    seen: true,
    failing: 9,
    total: 9,
  });
  assert.equal(kindOf(found, 'dns'), 'inconclusive');
});

test('a healthy cluster does not hide a mass failure in another', () => {
  const found = besideAnother(neighbours(world().answers('dns', 'silent'), 3), {
    seen: true,
    failing: 0,
    total: 20,
  });
  assert.equal(kindOf(found, 'dns'), 'inconclusive');
});

test('a cluster without canaries relies on those of the other clusters', () => {
  const w = neighbours(world().answers('dns', 'refused'), 0);
  const { inventory, observation, state } = w;
  const home = inventory.clusters['home'];
  assert.ok(home !== undefined);
  const label = 'ping away';
  const away = {
    ...home,
    name: 'away',
    canaries: [{ kind: 'ping', host: 'x', label, timeoutMs: 1, attempts: 1 }] as const,
  };
  const found = assess(
    { ...inventory, clusters: { home: { ...home, canaries: [] }, away } },
    { ...observation, canaries: [probeOf('silent', label)] },
    state,
  );
  assert.equal(kindOf(found, 'dns'), 'inconclusive');
});

/** Only dns and c0 are checked, and neither responds. The state knows that `failing` of the others have failed. */
function askedByName(failing: number): World {
  const w = neighbours(world().answers('dns', 'silent'), 1);
  for (const index of [1, 2, 3]) {
    const name = `c${index}`;
    delete w.observation.probes[name];
    w.state.containers[name] = { ...emptyGuestState(), firstFailureAt: index <= failing ? NOW : null };
  }
  return w;
}

test('a check of named guests also counts what the state knows of the others', () => {
  assert.equal(verdictOf(askedByName(0)).kind, 'unhealthy');
  assert.equal(verdictOf(askedByName(0), 'c0').kind, 'unhealthy');
  assert.match(verdictOf(askedByName(1)).reason, /3 of 5 services on online nodes are failing/);
});

/** Three guests whose checks get bad responses from these addresses; `name`: the check uses a name that resolved to it. */
function threeAnswerFrom(addresses: readonly string[], name = false): World {
  const w = world();
  const names = ['dns', 'web', 'wiki'];
  names.forEach((container, index) => {
    const [host = '', vmid] = [addresses[index], 101 + index];
    const label = `tcp ${container}:80`;
    const spec = {
      kind: 'tcp',
      host: name ? container : host,
      port: 80,
      label,
      timeoutMs: 1,
      attempts: 1,
    } as const;
    if (index > 0) w.has({ name: container, vmid });
    w.entry(container, { checks: [spec] });
    w.changeDetail('pve1', vmid, { ips: [`10.0.0.${vmid}`] });
    const answer = { ...probeOf('refused', label), ...(name ? { address: host } : {}) };
    w.observation.probes[container] = [answer];
  });
  return w;
}

const SHARED = ['10.0.0.9', '10.0.0.9', '10.0.0.9'];
for (const [what, w, kinds] of [
  [
    'bad responses from three separate addresses are three failures',
    threeAnswerFrom(['10.0.0.101', '10.0.0.102', '10.0.0.103']),
    ['unhealthy', 'unhealthy', 'unhealthy'],
  ],
  [
    'a bad response from one proxy for all guests is inconclusive',
    threeAnswerFrom(SHARED),
    ['inconclusive', 'inconclusive', 'inconclusive'],
  ],
  [
    'a bad response from a portal to which all names resolve is inconclusive',
    threeAnswerFrom(SHARED, true),
    ['inconclusive', 'inconclusive', 'inconclusive'],
  ],
  [
    'a proxy that is one of the guests counts as failed itself',
    threeAnswerFrom(['10.0.0.102', '10.0.0.102', '10.0.0.102']),
    ['inconclusive', 'unhealthy', 'inconclusive'],
  ],
] as const)
  test(`mass failure: ${what}`, () => {
    assert.deepEqual(
      ['dns', 'web', 'wiki'].map((name) => verdictOf(w, name).kind),
      kinds,
    );
  });

test('mass failure: a bad response counts as a failure even if most guests do not respond', () => {
  const w = neighbours(world().answers('dns', 'refused'), 3);
  assert.deepEqual([verdictOf(w).kind, verdictOf(w, 'c0').kind], ['unhealthy', 'inconclusive']);
});

test('the failure of a guest without a connected interface names that cause', () => {
  const reasonWith = (...areDown: boolean[]): string => {
    const nets = areDown.map((isDown, n) => ({
      key: `net${n}`,
      bridge: 'vmbr0',
      tag: null,
      trunks: null,
      ...(isDown ? { isDown } : {}),
    }));
    const w = world().answers('dns', 'silent');
    w.changeDetail('pve1', 101, { config: configOf({ nets }) });
    return verdictOf(w).reason;
  };
  assert.match(reasonWith(true), /^the network of CT 101 is disconnected in its config/);
  assert.doesNotMatch(reasonWith(true, false), /disconnected/);
});
