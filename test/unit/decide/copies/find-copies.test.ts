import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { copyKey, parseCopyKey } from '../../../../lib/decide/copies/names.ts';
import { lowestEpochOf } from '../../../../lib/decide/copies/next-copy.ts';
import { problemAdvice } from '../../../../lib/decide/copies/problem-advice.ts';
import { PROXWARDEN_TAG } from '../../../../lib/model/copies/lineage.ts';
import { vmidOfEpoch } from '../../../../lib/model/inventory/vmid-pool.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import { withNext } from '../../../../lib/util/advice.ts';
import { fc } from '../../../seeded.ts';
import { at, containerOf, guestOf, copyOf, lineOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

function of(w: World, name = 'dns') {
  const { current, superseded, pending, problems } = copiesOf(
    w.container(name),
    w.observation,
    w.state.containers[name],
  );
  return {
    current: current === null ? null : copyKey(current),
    superseded: superseded.map((i) => copyKey(i)),
    pending: pending.map((i) => copyKey(i)),
    problems,
  };
}

const ONLY_ORIGINAL = { current: 'pve1/101@0', superseded: [], pending: [], problems: [] };
const FAILED_OVER = {
  current: 'pve2/1000101@1',
  superseded: ['pve1/101@0'],
  pending: [],
  problems: [],
};

test('without lineage lines the guest with the inventory’s vmid is current, wherever it is', () => {
  assert.deepEqual(of(world()), ONLY_ORIGINAL);
  const moved = world().but((w) => {
    w.view.guests = [guestOf('pve3', 101)];
  });
  assert.equal(of(moved).current, 'pve3/101@0');
});

test('a guest that is not in the cluster has no current copy', () => {
  const w = world().but((x) => {
    x.view.guests = [];
  });
  assert.deepEqual(of(w), { current: null, superseded: [], pending: [], problems: [] });
});

test('a virtual machine is protected as a container is', () => {
  const w = world().but((x) => {
    x.view.guests = [guestOf('pve1', 101, { type: 'qemu' })];
  });
  const { current } = copiesOf(w.container('dns'), w.observation, undefined);
  assert.equal(current?.type, 'qemu');
});

function problemOf(w: World): string {
  const { text, fix } = problemAdvice(copiesOf(w.container('dns'), w.observation, w.state.containers['dns']));
  return withNext({ text, next: fix });
}

test('a guest of the other kind on the original’s vmid is left alone until it is adopted', () => {
  const w = world().but((x) => {
    x.view.guests = [guestOf('pve2', 101, { type: 'qemu' })];
    x.state.containers['dns'] = {
      ...emptyGuestState(),
      current: copyOf(),
    };
  });
  const problem =
    /^dns was CT 101, but that vmid now belongs to VM 101 on pve2.*`proxwarden adopt dns 101`; otherwise restore/;
  assert.match(problemOf(w), problem);
  assert.match(problemOf(w.but((x) => x.view.nodes.splice(0, 1))), problem);
});

test('a VM that has reused the vmid of a container’s deleted original is unrelated', () => {
  const w = world()
    .copy()
    .but((x) => {
      x.view.guests = [
        guestOf('pve3', 101, { type: 'qemu' }),
        ...x.view.guests.filter(({ vmid }) => vmid !== 101),
      ];
      x.view.details = x.view.details.filter(({ vmid }) => vmid !== 101);
    });
  assert.deepEqual(of(w).superseded, []);
});

test('a VM with a vmid reserved for a container’s copies is not a copy, even on a failed node', () => {
  const w = world().but((x) => {
    x.view.guests.push(guestOf('pve2', 1_000_101, { type: 'qemu' }));
  });
  assert.deepEqual(of(w).problems, []);
});

test('after a failover the copy is current and the original superseded', () => {
  assert.deepEqual(of(world().copy()), FAILED_OVER);
});

test('an empty state adopts the copy from its lineage line', () => {
  const w = world()
    .copy()
    .but((x) => {
      x.state.containers = {};
    });
  assert.deepEqual(of(w), FAILED_OVER);
});

test('a copy that has not been asked to start is pending, and the original stays current', () => {
  assert.deepEqual(of(world().copy({ phase: 'restored' }, 'stopped', false)), {
    current: 'pve1/101@0',
    superseded: [],
    pending: ['pve2/1000101@1'],
    problems: [],
  });
});

test('an unstarted leftover of a lower epoch is superseded, not pending', () => {
  const w = world().copy({ phase: 'restored' }, 'stopped', false).copy({ epoch: 2, node: 'pve3' });
  assert.deepEqual(of(w).superseded, ['pve2/1000101@1', 'pve1/101@0']);
  assert.deepEqual(of(w).pending, []);
});

test('a lineage line under another vmid marks a manual restore, not a copy', () => {
  const w = world().but((x) => {
    x.runs('pve3', 555, { tags: [PROXWARDEN_TAG] });
    x.view.lineages.push({ node: 'pve3', vmid: 555, line: lineOf() });
  });
  assert.deepEqual(of(w), ONLY_ORIGINAL);
});

test('a line of another cluster is not ours', () => {
  const w = world().but((x) => {
    x.runs('pve2', 555);
    x.view.lineages.push({ node: 'pve2', vmid: 555, line: lineOf({ cluster: 'office', vmid: 555 }) });
  });
  assert.deepEqual(of(w), ONLY_ORIGINAL);
});

test('a migrated copy is current on its new node before its line is updated', () => {
  const w = world().but((x) => {
    x.runs('pve3', 1_000_101, { tags: [PROXWARDEN_TAG] });
    x.view.lineages.push({ node: 'pve3', vmid: 1_000_101, line: lineOf() });
  });
  assert.deepEqual([of(w).current, of(w).problems], ['pve3/1000101@1', []]);
});

test('two copies of one epoch are a problem', () => {
  const w = world()
    .copy()
    .but((x) => {
      x.runs('pve3', 2_000_101);
      x.view.lineages.push({
        node: 'pve3',
        vmid: 2_000_101,
        line: lineOf({ node: 'pve3', vmid: 2_000_101 }),
      });
    });
  assert.match(of(w).problems.join(), /two copies of dns are both generation 1/);
});

test('a vmid in the inventory that differs from the lineage is drift, and that guest is not a copy', () => {
  const w = world().copy().runs('pve3', 150);
  w.entry('dns', { vmid: 150 });
  const seen = of(w);
  assert.match(seen.problems.join(), /lists dns as CT 150, but the notes of its copies refer to CT 101/);
  assert.equal(seen.current, 'pve2/1000101@1');
  assert.deepEqual(seen.superseded, []);
});

test('a copy with a vmid of another pool is drift, even if the lineage no longer names the original', () => {
  const w = world()
    .copy({ epoch: 2, supersedes: 'pve2/1000101@1' })
    .runs('pve3', 150)
    .but((x) => x.entry('dns', containerOf({ vmid: 150 })));
  assert.match(of(w).problems.join(), /lists dns as CT 150, but the notes of its copies refer to CT 2000101/);
});

test('deleting the original and the first copy causes no drift', () => {
  const w = world()
    .copy({ epoch: 2 })
    .but((x) => {
      x.view.guests = x.view.guests.filter((g) => g.vmid === 2_000_101);
    });
  assert.deepEqual(of(w), { current: 'pve2/2000101@2', superseded: [], pending: [], problems: [] });
});

test('a guest that was renamed after its failover is drift', () => {
  const w = world()
    .copy()
    .but((x) => {
      x.guests['resolver'] = containerOf({ name: 'resolver' });
    });
  assert.match(of(w, 'resolver').problems.join(), /CT 101 was replaced by a copy of dns/);
});

test('a renamed guest’s copy on our vmids is drift, even if the lineage no longer names the original', () => {
  const w = world()
    .copy({ epoch: 2 })
    .but((x) => {
      x.guests['resolver'] = containerOf({ name: 'resolver' });
    });
  assert.match(of(w, 'resolver').problems.join(), /CT 2000101 on pve2, .* is a copy of dns/);
});

test('the state identifies the current copy on a failed node', () => {
  assert.deepEqual(of(world().copy().dies('pve2')), FAILED_OVER);
});

test('a copy that the state knows and the cluster does not is a problem', () => {
  const w = world()
    .copy()
    .but((x) => {
      x.view.guests = x.view.guests.filter((g) => g.vmid === 101);
      x.view.lineages = [];
    });
  assert.match(
    of(w).problems.join(),
    /dns was last seen as CT 1000101 on pve2, but that copy is no longer in the cluster/,
  );
});

test('with an empty state, a copy on a failed node may be a later one', () => {
  const w = world()
    .copy()
    .dies('pve2')
    .but((x) => {
      x.state.containers = {};
    });
  assert.match(of(w).problems.join(), /CT 1000101 on pve2 may be a newer copy of dns/);
});

test('a guest on a failed node may be a later copy even after the list has dropped its tag', () => {
  const w = world()
    .copy()
    .dies('pve2')
    .forgets('pve2')
    .but((x) => {
      x.state.containers = {};
    });
  assert.match(of(w).problems.join(), /CT 1000101 on pve2 may be a newer copy of dns/);
});

test('a later copy on a failed node is a problem although an earlier one can be read', () => {
  const w = world()
    .copy({}, 'stopped')
    .copy({ epoch: 2, node: 'pve3' })
    .dies('pve3')
    .forgets('pve3')
    .but((x) => {
      x.state.containers = {};
    });
  assert.match(of(w).problems.join(), /CT 2000101 on pve3 may be a newer copy of dns/);
});

test('an earlier copy on a failed node is not a problem if there is a later one', () => {
  const w = world().copy({}, 'stopped').copy({ epoch: 2, node: 'pve3' }).dies('pve2').forgets('pve2');
  assert.deepEqual(of(w).problems, []);
});

test('an untagged guest on a vmid of the pool is a problem until its description has been read', () => {
  const unread = world().but((x) => x.view.guests.push(guestOf('pve3', 1_000_101)));
  assert.match(of(unread).problems.join(), /may be a newer copy/);
  for (const macs of [['BC:24:11:0F:0F:0F'], []])
    assert.deepEqual(of(world().runs('pve3', 1_000_101, {}, { macs })), ONLY_ORIGINAL);
});

const unlined: readonly (readonly [string, RegExp, () => World])[] = [
  ['with our MAC', /its notes have no valid lineage line/, () => world().runs('pve3', 1_000_101)],
  [
    'when no MAC of ours is known',
    /its notes have no valid lineage line/,
    () =>
      world()
        .changeDetail('pve1', 101, { macs: [] })
        .record('dns', { identity: null })
        .runs('pve3', 1_000_101),
  ],
  [
    'that is being restored',
    /is being created on pve3/,
    () => world().runs('pve3', 1_000_101, {}, { macs: [], lock: 'create', status: 'stopped' }),
  ],
  [
    'with a line from before the cluster was renamed',
    /its notes name the cluster house/,
    () => world().copy({ cluster: 'house' }, 'running', false),
  ],
];
for (const [what, why, make] of unlined)
  test(`a guest on a vmid of the pool ${what} may be a copy, and is reported`, () =>
    assert.match(of(make()).problems.join('; '), why));

test('the adoption of a superseded copy is never advised', () => {
  const stray = (): World => world().copy({ cluster: 'house' }, 'stopped', false);

  assert.match(problemOf(stray().changeDetail('pve1', 101, { status: null })), /adopt dns 101`/);
  const down = (): World => stray().changeDetail('pve1', 101, { status: 'stopped' });
  assert.match(problemOf(down()), /adopt dns 1000101`/);
  assert.doesNotMatch(
    problemOf(down().changeDetail('pve2', 1_000_101, { tags: ['proxwarden-retired'] })),
    /adopt/,
  );
});

test('with two alternating vmids, the one for the next epoch may hold a later copy', () => {
  const two = { failover: { vmids: [1_000_101, 2_000_101] } };
  const base = () => world().entry('dns', two).copy({ epoch: 2, node: 'pve3', supersedes: 'pve2/2000101@1' });
  const later = base().but((x) => x.view.guests.push(guestOf('pve1', 1_000_101)));
  assert.match(of(later).problems.join(), /CT 1000101 on pve1 may be a newer copy/);
  const older = world()
    .entry('dns', two)
    .copy({ epoch: 2, node: 'pve3' })
    .but((x) => x.view.guests.push(guestOf('pve2', 1_000_101)));
  assert.deepEqual(of(older).problems, []);
});

test('copy keys round-trip, and other text is rejected', () => {
  fc.assert(
    fc.property(
      fc.stringMatching(/^[a-z][a-z0-9-]{0,20}$/),
      fc.integer({ min: 100, max: 999_999_999 }),
      fc.integer({ min: 0, max: 999_999 }),
      (node, vmid, epoch) => {
        const key = copyKey({ node, vmid, epoch });
        assert.deepEqual(parseCopyKey(key), { cluster: null, node, vmid, epoch });
        const far = copyKey({ cluster: 'attic', node, vmid, epoch }, 'home');
        assert.deepEqual(parseCopyKey(far), { cluster: 'attic', node, vmid, epoch });
      },
    ),
  );
  for (const text of [
    '',
    'pve1',
    'pve1/101',
    'pve1/x@0',
    'pve1/101@',
    '/101@0',
    'a/b/c/101@0',
    'pve 1/101@0',
  ])
    assert.equal(parseCopyKey(text), null, text);
});

test('epochs take the vmids in turn, those of the list first', () => {
  const guest = containerOf({ failover: { vmids: [901, 902, 903] } });
  assert.deepEqual(
    [1, 2, 3, 4, 902, 903].map((epoch) => vmidOfEpoch(guest, epoch)),
    [901, 902, 903, 1_000_101, 998_000_101, 901],
  );
  assert.throws(() => vmidOfEpoch(containerOf({ failover: { vmids: [] } }), 1), RangeError);
  assert.deepEqual(
    [101, 901, 903, 904].map((vmid) => lowestEpochOf(guest, 'home', vmid)),
    [0, 1, 3, null],
  );
});

test('the cached copy is never preferred to a later epoch in the cluster', () => {
  const w = world()
    .copy()
    .copy({ epoch: 2, node: 'pve3' })
    .record('dns', { current: at('pve2/1000101@1') });
  assert.equal(of(w).current, 'pve3/2000101@2');
});

test('a cached original is never used as a fallback', () => {
  const w = world().but((x) => {
    x.view.guests = [];
    x.record('dns', { current: copyOf() });
  });
  assert.equal(of(w).current, null);
});

test('a copy that an operation could not delete is pending while its cluster lists it', () => {
  const attempt = copyOf({ node: 'pve3', vmid: 1_000_101, epoch: 1, phase: 'restored' });
  const left = world().but((w) => {
    w.view.guests = [...w.view.guests, guestOf('pve3', 1_000_101, { status: 'unknown' })];
  });
  assert.match(of(left).problems.join(), /CT 1000101 on pve3 may be a newer copy/);
  const state = (w: World) => ({ ...emptyGuestState(), ...w.state.containers['dns'], attempts: [attempt] });
  const known = copiesOf(left.container('dns'), left.observation, state(left));
  assert.deepEqual(
    { pending: known.pending, problems: known.problems, current: known.current?.epoch },
    { pending: [attempt], problems: [], current: 0 },
  );
  const gone = world();
  const after = copiesOf(gone.container('dns'), gone.observation, state(gone));
  assert.deepEqual(after.pending, []);
});
