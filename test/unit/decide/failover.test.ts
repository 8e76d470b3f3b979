import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Decision } from '../../../lib/model/decision.ts';
import { textOf } from '../../../lib/util/advice.ts';
import {
  archivedOf,
  at,
  backupOf,
  detailOf,
  GIB,
  HOUR,
  lineOf,
  MINUTE,
  NOW,
} from '../../support/decide/parts.ts';
import { dueWorld, failedGates, world, World } from '../../support/decide/world.ts';

function blockedBy(decision: Decision, gate: string, evidence: RegExp): void {
  assert.equal(decision.kind, 'blocked', decision.why);
  const failed = decision.gates.find((g) => !g.ok);
  assert.equal(failed?.gate, gate, decision.why);
  assert.match(failed?.evidence ?? '', evidence);
  assert.equal(decision.action, null);
}

/** The service hangs on an online node and has already been restarted there, so a failover is due. */
const hanging = (): World => world().answers('dns', 'refused').failed().record('dns', { restartedAt: 1 });

test('the action for a failed, fenced node lists everything that will be done', () => {
  assert.deepEqual(dueWorld().decides().action, {
    container: 'dns',
    mode: 'automatic',
    from: at('pve1/101@0'),
    target: { cluster: 'home', node: 'pve2' },
    alternatives: [{ cluster: 'home', node: 'pve3' }],
    vmid: 1_000_101,
    epoch: 1,
    volid: 'nas:backup/ct101-60min',
    backupAt: backupOf().at,
    sourceAlive: false,
    fence: [],
    retire: 'ha-guard',
    takes: {
      memory: GIB,
      disks: { local: 8 * GIB },
      backups: 'nas',
      bytes: GIB,
      // The data, and ext4's overhead for a disk of 8 GiB.
      needs: { local: { bytes: Math.ceil(1.2 * GIB), node: 'pve2', usedBefore: 0 } },
    },
  });
});

test('a source on an online node is stopped, backed up and set to onboot=0', () => {
  const { action, why } = hanging().decides();
  assert.equal(action?.sourceAlive, true);
  assert.equal(action.volid, null);
  assert.equal(action.retire, 'onboot-off');
  assert.match(why, /^stop and back up CT 101 on pve1, then restore it on pve2/);
});

// Source
test('blocks if corosync lists the node but its API does not respond', () =>
  blockedBy(
    dueWorld()
      .but((w) => void (w.node('pve1').online = true))
      .decides(),
    'source',
    /its API does not respond/,
  ));
test('with beforeFailover: never, an operator has to accept an older backup of an online source', () => {
  const w = hanging().entry('dns', { backup: { beforeFailover: 'never' } });
  blockedBy(w.decides(), 'source', /forbids a fresh backup/);
  assert.equal(w.decides('dns', { mode: 'by-hand' }).action?.volid, null);
  const backup = { volid: 'nas:backup/ct101-60min', acceptAgeMs: HOUR };
  assert.equal(w.decides('dns', { mode: 'by-hand', backup }).action?.volid, backup.volid);
});
test('--planned requires the source node to be online', () =>
  blockedBy(
    dueWorld().decides('dns', { mode: 'planned' }),
    'source',
    /a planned move requires an online source node/,
  ));
test('a healthy guest is moved manually only with --planned', () => {
  blockedBy(world().decides('dns', { mode: 'by-hand' }), 'source', /is healthy/);
  assert.equal(world().decides('dns', { mode: 'planned' }).kind, 'failover');
});
test('blocks a guest that is not in the cluster', () =>
  blockedBy(
    dueWorld()
      .but((w) => void (w.view.guests = []))
      .decides('dns', { mode: 'by-hand' }),
    'source',
    /was not found in cluster home/,
  ));

// Proof
const notFenced = (): World => world().dies('pve1').failed();
test('the proof unreachable is not enough unless the inventory accepts it', () => {
  blockedBy(
    notFenced().decides(),
    'proof',
    /is probably off.*failover\.proof: stopped requires stronger proof; .*has no fence/,
  );
  const accepted = notFenced().entry('dns', { failover: { proof: 'offline-accepted' } });
  assert.equal(accepted.decides().kind, 'failover');
});
test('never advises waiting for a proof that would not be enough', () => {
  const lately = notFenced().but((w) => void (w.state.silent['home/pve1'] = { since: NOW - 5000, at: NOW }));
  const way = (w: World): string => textOf(w.decides().gates.find((g) => g.gate === 'proof')?.flip ?? '');
  assert.match(
    way(lately),
    /^check the network cable of pve1; if it is connected, make sure that pve1 is powered off, then run `proxwarden failover --node pve1`$/,
  );
  assert.match(
    way(
      lately
        .but((w) => void (w.fences['pve1'] = []))
        .entry('dns', { failover: { proof: 'offline-accepted' } }),
    ),
    /; wait until ProxWarden has seen the node offline/,
  );
});
test('a node with a plug is fenced first', () => {
  assert.deepEqual(notFenced().plug('pve1').decides().action?.fence, ['home/pve1']);
});
test('proof: fenced requires a fence for a failed node, but trusts an online one', () => {
  const fenced = { failover: { proof: 'fenced' } } as const;
  assert.equal(dueWorld().entry('dns', fenced).decides().kind, 'failover');
  blockedBy(
    notFenced().entry('dns', fenced).decides(),
    'proof',
    /failover\.proof: fenced requires stronger proof/,
  );
  assert.equal(hanging().entry('dns', fenced).decides().kind, 'failover');
});
test('blocks with two votes and no fence', () => {
  const w = new World(['pve1', 'pve2'])
    .has({ failover: { proof: 'offline-accepted' } })
    .dies('pve1')
    .failed();
  blockedBy(w.decides(), 'proof', /only 1 other vote/);
});
test('fails over with two votes if the node is fenced', () => {
  const w = new World(['pve1', 'pve2']).has().dies('pve1').reads('pve1', 'off').failed();
  assert.equal(w.decides().action?.target.node, 'pve2');
});
test('a responding address prevents the fence of a node', () => {
  const w = notFenced().plug('pve1').answers('dns', 'refused');
  blockedBy(w.decides(), 'proof', /dns on pve1 responds/);
});

// Other copies: a superseded original on a node that has failed again
const again = (): World =>
  world().copy().dies('pve1').answers('dns', 'silent').failed().record('dns', { restartedAt: 1 });
test('a superseded original on a failed node needs a separate proof', () => {
  blockedBy(again().decides(), 'proof', /CT 101 on pve1 is (probably|not proven to be) off/);
  assert.deepEqual(again().plug('pve1').decides().action?.fence, ['home/pve1']);
  assert.deepEqual(again().reads('pve1', 'off').decides().action?.fence, []);
});
test('a superseded original must not be able to start when its node recovers', () => {
  const w = again()
    .reads('pve1', 'off')
    .but((x) => void (x.view.mayGuard = false));
  blockedBy(w.decides(), 'return', /CT 101 on pve1 would start when its node recovers/);
  assert.equal(w.guard('pve1', 101).decides().kind, 'failover');
});
test('a superseded original on an online node must be stopped', () => {
  const w = world().copy().answers('dns', 'silent').failed().record('dns', { restartedAt: 1 });
  blockedBy(w.decides(), 'proof', /CT 101 is running/);
  assert.equal(w.stops('pve1', 101).decides().action?.epoch, 2);
});
test('a copy on a failed node gets the next epoch while its original is stopped on an online node', () => {
  const w = world()
    .copy()
    .stops('pve1', 101)
    .dies('pve2')
    .reads('pve2', 'off')
    .failed()
    .but((x) => {
      x.entry('dns', { nodes: [{ cluster: 'home', node: 'pve3' }] });
      x.observation.backups = [backupOf({ vmid: 1_000_101, archived: archivedOf({ lineage: lineOf() }) })];
    });
  const { action } = w.decides();
  assert.equal(action?.epoch, 2);
  assert.equal(action.vmid, 2_000_101);
  assert.equal(action.from.vmid, 1_000_101);
});

// Return
test('an original that would start when its node recovers blocks, unless the inventory accepts the risk', () => {
  const w = dueWorld().but((x) => void (x.view.mayGuard = false));
  blockedBy(w.decides(), 'return', /would start when its node recovers/);
  const accepted = w.entry('dns', { failover: { returnRisk: 'accepted' } });
  assert.equal(accepted.decides().action?.retire, 'risk-accepted');
});

// Backup
test('blocks without a usable backup, and gives the reasons', () => {
  const w = dueWorld().but((x) => void (x.observation.backups = [backupOf({ verification: 'failed' })]));
  blockedBy(w.decides(), 'backup', /no usable backup of CT 101 on nas .*verification failed/);
});
test('blocks on a backup older than the RPO, and names the command that accepts the loss', () => {
  const w = dueWorld().but((x) => void (x.observation.backups = [backupOf({ minutes: 25 * 60 })]));
  const decision = w.decides();
  blockedBy(decision, 'backup', /1 d 1 h old, but backup.maxAge is 1 d/);
  assert.match(
    textOf(decision.gates.find((g) => g.gate === 'backup')?.flip ?? ''),
    /failover dns --backup nas:backup\/ct101-1500min --accept-data-loss 25h/,
  );
  const backup = { volid: 'nas:backup/ct101-1500min', acceptAgeMs: 25 * HOUR };
  assert.equal(w.decides('dns', { mode: 'by-hand', backup }).action?.volid, backup.volid);
  blockedBy(
    w.decides('dns', { mode: 'by-hand', backup: { ...backup, acceptAgeMs: 24 * HOUR } }),
    'backup',
    /25|1 d/,
  );
});
test('a backup does not age while the node is down, because only lost data counts', () => {
  const aged = (minutes: number, silent: number, seen = 0): Decision =>
    dueWorld()
      .but((x) => {
        x.observation.backups = [backupOf({ minutes })];
        x.state.silent['home/pve1'] = { since: x.now - silent * HOUR, at: x.now - seen * HOUR };
      })
      .decides();
  const decision = aged(30 * 60, 7);
  assert.equal(decision.kind, 'failover', decision.why);
  assert.match(
    decision.gates.find((g) => g.gate === 'backup')?.evidence ?? '',
    /1 d 6 h old \(23 h when its node stopped responding\)/,
  );
  // The loss to accept stays the same, however late an operator reads this.
  for (const hours of [2, 9])
    assert.match(
      textOf(aged((30 + hours) * 60 - 5, hours).gates.find((g) => g.gate === 'backup')?.flip ?? ''),
      /--accept-data-loss 30h/,
    );
  // There was no poll for five hours, so the guest may have recovered and written data.
  blockedBy(aged(30 * 60, 7, 5), 'backup', /1 d 6 h old, but backup.maxAge/);
});
test('a backup counts with its full age if the state is lost', () => {
  const w = dueWorld().but((x) => {
    x.observation.backups = [backupOf({ minutes: 30 * 60 })];
    delete x.state.silent['home/pve1'];
  });
  blockedBy(w.decides(), 'backup', /1 d 6 h old, but backup.maxAge/);
});
test('MACs of another vmid than the current one do not identify its backups', () => {
  const w = dueWorld().but((x) => {
    const identity = x.state.containers['dns']?.identity;
    assert.ok(identity != null);
    x.record('dns', { identity: { ...identity, vmid: 999 } });
  });
  blockedBy(w.decides(), 'backup', /stopped responding before the guest's MAC addresses were read/);
  assert.equal(w.entry('dns', { macs: ['BC:24:11:00:01:01'] }).decides().kind, 'failover');
});

// Target
test('blocks if no node can take the guest, and gives the reason for each node', () => {
  const w = dueWorld().but((x) => void (x.view.storages = []));
  const decision = w.decides();
  blockedBy(decision, 'target', /home\/pve2 and home\/pve3: storage local was not found/);
  assert.equal(decision.rejected.length, 2);
});
test('a requested target is the only candidate', () => {
  const to = { cluster: 'home', node: 'pve3' };
  const { action } = dueWorld().decides('dns', { mode: 'by-hand', to });
  assert.deepEqual([action?.target, action?.alternatives], [to, []]);
  blockedBy(
    dueWorld().decides('dns', { mode: 'by-hand', to: { cluster: 'home', node: 'pve9' } }),
    'target',
    /no node pve9/,
  );
});
test('maxAttempts bounds the alternatives', () => {
  assert.deepEqual(
    dueWorld()
      .entry('dns', { failover: { maxAttempts: 1 } })
      .decides().action?.alternatives,
    [],
  );
});
test('memory that one failover takes is not available to the next', () => {
  const w = dueWorld();
  w.node('pve2').memUsed = 14.5 * GIB;
  w.has({ name: 'web', vmid: 102, priority: 1 }).answers('web', 'silent').failed('web');
  w.view.details = [];
  assert.deepEqual(
    w.decisions().map((d) => d.action?.target.node),
    ['pve2', 'pve3'],
  );
});
test('a blocked failover reserves nothing', () => {
  const w = dueWorld();
  w.node('pve2').memUsed = 14.5 * GIB;
  w.has({ name: 'web', vmid: 102, priority: 1 }).answers('web', 'silent').failed('web');
  w.view.details = [];
  w.observation.backups = w.observation.backups.filter((b) => b.vmid === 101);
  assert.deepEqual(
    w.decisions().map((d) => d.action?.target.node),
    [undefined, 'pve2'],
  );
});

test('a stale observation proves nothing', () => {
  blockedBy(
    notFenced()
      .reads('pve1', 'off')
      .but((w) => void (w.now += MINUTE))
      .decides(),
    'proof',
    /last poll is 60 s old/,
  );
});
test('a healthy source with a superseded original is left alone', () => {
  const w = world()
    .copy()
    .but((x) => void (x.view.details = x.view.details.map((d) => detailOf(d.node, d.vmid, d))));
  assert.equal(w.decides().kind, 'none');
  assert.deepEqual(failedGates(w.decides()), []);
});

test('with automatic failover off, a failover that would be refused anyway names its real obstacle', () => {
  const advised = (change: (w: World) => void): string => {
    const { why, gates } = dueWorld()
      .entry('dns', { failover: { auto: false } })
      .but(change)
      .decides();
    return `${why} → ${textOf(gates.find(({ ok }) => !ok)?.flip)}`;
  };
  const backup = backupOf();
  const archived = backup.archived ?? assert.fail();
  const template = { ...backup, archived: { ...archived, config: { ...archived.config, template: true } } };
  assert.match(
    advised(() => undefined),
    /is off → set failover.auto: true/,
  );
  for (const [backups, obstacle] of [
    [[template], /is a template/],
    [[], /backup/],
  ] as const) {
    const text = advised((w) => void (w.observation.backups = [...backups]));
    assert.match(text, obstacle);
    assert.doesNotMatch(text, /failover.auto/);
  }
});
