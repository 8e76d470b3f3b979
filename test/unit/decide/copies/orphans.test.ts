/** Tests copies that run without a config: how they are found, and when one may be stopped. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import {
  describeOrphan,
  orphanStopProblem,
  orphansOf,
  orphanPolicy,
} from '../../../../lib/decide/copies/orphans.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import { guestOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

/** `dns` runs on pve2 under its old vmid, and also on pve1, which no longer has its config. */
function orphaned(): World {
  return world()
    .entry('dns', { failover: { identity: 'same-vmid' } })
    .but((w) => {
      w.view.guests = [];
      w.view.details = [];
      w.copy({ vmid: 101 });
    });
}

function problem(w: World, way: 'stop' | 'reboot' = 'stop'): string | null {
  const guest = w.container();
  const [orphan] = orphansOf(guest, w.view);
  assert.ok(orphan !== undefined, 'there is no orphan');
  const copies = copiesOf(guest, w.observation, w.state.containers['dns']);
  return orphanStopProblem({ guest, orphan, view: w.view, copies, way });
}

test('finds a protected vmid in the netstat of a node that has no config for it', () => {
  assert.deepEqual(orphansOf(orphaned().container(), orphaned().view), [{ node: 'pve1', vmid: 101 }]);
  assert.deepEqual(orphansOf(world().container(), world().view), []);
  // A copy's vmid, an unrelated one, and a VM that is being migrated.
  const w = world().but((x) => void (x.node('pve3').netstat = [1_000_101, 555, 2_000_101]));
  w.view.guests.push(guestOf('pve2', 2_000_101, { type: 'qemu' }));
  assert.deepEqual(orphansOf(w.container(), w.view), [{ node: 'pve3', vmid: 1_000_101 }]);
});

test('an orphaned VM is called a VM, and is not stopped with lxc-stop', () => {
  const w = orphaned().but((x) => {
    x.view.guests = [guestOf('pve2', 1_000_101, { type: 'qemu' })];
    x.node('pve1').netstat = [101];
  });
  const [orphan] = orphansOf(w.container(), w.view);
  assert.deepEqual(orphan, { node: 'pve1', vmid: 101, type: 'qemu' });
  assert.match(problem(w) ?? '', /lxc-stop cannot stop a VM/);
  const copies = copiesOf(w.container(), w.observation, w.state.containers['dns']);
  assert.match(
    textOf(describeOrphan(w.container(), orphan, copies, w.view).next),
    /`kill \$\(cat \/var\/run\/qemu-server\/101\.pid\)` on pve1/,
  );
});

test('an orphan may be stopped if a later copy has taken over', () => {
  assert.equal(problem(orphaned()), null);
  assert.equal(problem(orphaned(), 'reboot'), null);
});

const NOT: readonly (readonly [string, (w: World) => unknown, RegExp])[] = [
  [
    'an original whose config was moved manually',
    (w) => {
      w.view.lineages = [];
      w.view.details = [];
      w.record('dns', { current: null });
    },
    /no copy of dns has replaced the orphan/,
  ],
  [
    'no config at all',
    (w) => {
      w.view.guests = [];
      w.view.lineages = [];
      w.view.details = [];
      w.copy();
    },
    /no node has a ProxWarden-managed config of CT 101/,
  ],
  ['only observed', (w) => w.entry('dns', { mode: 'observe' }), /mode: observe, which allows no action/],
  [
    'the node has not rejoined the cluster',
    (w) => void Object.assign(w.node('pve1'), { online: false }),
    /has not rejoined the cluster/,
  ],
  ['no quorum', (w) => void (w.view.quorate = false), /no node with quorum responds/],
  [
    'a copy is being created',
    (w) => w.copy({ epoch: 2, node: 'pve3', phase: 'restored' }, 'stopped', false),
    /a copy is being created/,
  ],
  [
    'drift',
    (w) => w.copy({ epoch: 1, node: 'pve3', vmid: 1_000_101 }, 'running', false),
    /two copies of dns/,
  ],
];
for (const [what, change, why] of NOT)
  test(`does not stop an orphan: ${what}`, () => {
    const w = orphaned();
    change(w);
    assert.match(problem(w) ?? '', why);
  });

test('a node is not rebooted if other guests run on it or quorum depends on it', () => {
  const beside = orphaned().but((w) => w.view.guests.push(guestOf('pve1', 200, { type: 'qemu' })));
  assert.match(problem(beside, 'reboot') ?? '', /a reboot of pve1 would stop other guests.*VM 200/);
  assert.equal(problem(beside), null);
  const stranger = orphaned().but((w) => w.node('pve1').netstat?.push(300));
  assert.match(problem(stranger, 'reboot') ?? '', /300/);
  const restored = orphaned().but((w) =>
    w.view.guests.push(guestOf('pve1', 200, { status: 'stopped', lock: 'create' })),
  );
  assert.match(problem(restored, 'reboot') ?? '', /CT 200 on pve1 is locked \(create\)/);
  assert.equal(problem(restored), null);
  const few = orphaned().but((w) => void Object.assign(w.node('pve3'), { online: false }));
  assert.match(problem(few, 'reboot') ?? '', /without pve1 the cluster would lose quorum/);
});

test('the node’s setting overrides the cluster’s, and the default is to notify', () => {
  const nodes = { pve1: { fence: [], orphans: 'reboot' as const }, pve2: { fence: [] } };
  assert.deepEqual(
    ['pve1', 'pve2', 'pve3'].map((node) => orphanPolicy({ nodes, orphans: 'stop' }, node)),
    ['reboot', 'stop', 'stop'],
  );
  assert.equal(orphanPolicy({ nodes }, 'pve2'), 'tell');
  assert.equal(orphanPolicy(undefined, 'pve1'), 'tell');
});

test('does not advise stopping a guest if the token sees no copy and may lack a privilege', () => {
  const w = orphaned();
  const { next } = describeOrphan(w.container(), { node: 'pve1', vmid: 101 }, { current: null }, w.view);
  assert.match(textOf(next), /the token lacks VM\.Audit/);
  assert.doesNotMatch(textOf(next), /lxc-stop/);
});
