/** Tests how the original's config is moved aside and back: the preconditions, and every possible result of the root shell. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { OperationContext } from '../../../../lib/act/operation/steps.ts';
import { checkConfigMovable, moveConfig, moveConfigBack } from '../../../../lib/act/original/move-config.ts';
import { formatLineage } from '../../../../lib/model/copies/lineage.ts';
import type { FailoverAction } from '../../../../lib/model/decision.ts';
import type { ShellResult } from '../../../../lib/model/runtime.ts';
import { notedAs } from '../../../../lib/model/step-note.ts';
import { openOperations } from '../../../../lib/state/operations.ts';
import { at, lineOf, MAC, MINUTE } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';

const ACTION: FailoverAction = {
  container: 'dns',
  mode: 'planned',
  from: at('pve1/101@0'),
  target: { cluster: 'home', node: 'pve2' },
  alternatives: [],
  vmid: 101,
  epoch: 1,
  volid: null,
  backupAt: null,
  sourceAlive: true,
  fence: [],
  retire: 'config-moved',
};

class Shelf {
  readonly bench: ActEnvironment;
  readonly context: OperationContext;
  readonly orders: string[] = [];
  /** Whether the shell executes a move. `answer` overrides the node's response. */
  carriesOut = true;
  answer: ShellResult | null = null;

  constructor(t: TestContext) {
    this.bench = new ActEnvironment(t, { macs: [MAC], failover: { identity: 'same-vmid' } });
    const { pve } = this.bench;
    pve.crash(101);
    pve.edit(101, { onboot: '0' });
    this.context = this.bench.operation();
    this.bench.openShells();
    const { shellResult } = this.bench;
    this.bench.shellResult = async (request) => {
      const { node, order } = request;
      if (order.kind !== 'move-config') return shellResult(request);
      this.orders.push(`${order.from} → ${order.to} @${node}`);
      assert.notEqual(this.bench.journal(this.context.op.id).data.moved, null, 'the move is journaled first');
      const result = this.carriesOut ? await shellResult(request) : null;
      return this.answer ?? result ?? { kind: 'not-sent', why: 'no shell answers' };
    };
  }

  check(): Promise<string> {
    return this.bench.run(checkConfigMovable(this.context, ACTION));
  }

  move(action: Partial<FailoverAction> = {}): Promise<string> {
    return this.bench.run(moveConfig(this.context, { ...ACTION, ...action }));
  }

  async back(): Promise<string> {
    return notedAs(await this.bench.run(moveConfigBack(this.context, ACTION.from))).note;
  }
}

const ASIDE =
  /^nodes\/pve1\/lxc\/101\.conf → proxwarden\/retired\/CT101-of-dns-epoch0-from-home-pve1-by-op-.*\.conf @pve2$/;

test('moves the config of a stopped guest aside and back, idempotently', async (t) => {
  const shelf = new Shelf(t);
  assert.match(await shelf.check(), /can be moved aside/);
  assert.match(await shelf.move(), /^CT 101 on pve1 is off because.*disks on pve1 are unchanged$/);
  assert.match(shelf.orders[0] ?? '', ASIDE);
  assert.match(await shelf.move(), /moved before the interruption/);
  assert.match(await shelf.back(), /is back on pve1/);
  assert.equal(shelf.context.op.data.moved, null);
  assert.equal(await shelf.back(), 'the config was not moved');
});

const WRONG: readonly (readonly [string, (shelf: Shelf) => unknown, RegExp])[] = [
  [
    'another MAC',
    ({ bench: { pve } }) =>
      pve.edit(101, { net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:FF:FF:FF,type=veth' }),
    /it belongs to another guest/,
  ],
  ['no interface at all', ({ bench: { pve } }) => pve.edit(101, { net0: null }), /has no network interface/],
  [
    'a copy’s lineage line in the original’s config',
    ({ bench: { pve } }) =>
      pve.edit(101, { description: formatLineage(lineOf({ container: 'dns', node: 'pve1', vmid: 101 })) }),
    /do not identify it as generation 0/,
  ],
  [
    'a disk on shared storage',
    ({ bench: { pve } }) => pve.edit(101, { rootfs: 'nas:101/vm-101-disk-0.raw,size=8G' }),
    /rootfs \(nas:101.*shared storage/,
  ],
  [
    'a replication job',
    ({ bench }) => Object.assign(bench.spec, { replicated: [101] }),
    /storage replication job/,
  ],
  [
    'an HA entry',
    ({ bench }) =>
      bench.run(bench.pve.admin('POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'ignored' })),
    /the HA entry ct:101/,
  ],
];
for (const [what, change, why] of WRONG)
  test(`refuses to move a config before anything is stopped: ${what}`, async (t) => {
    const shelf = new Shelf(t);
    await change(shelf);
    await assert.rejects(shelf.check(), why);
    await assert.rejects(shelf.move(), why);
    assert.deepEqual(shelf.orders, []);
    assert.equal(shelf.context.op.data.moved, null);
  });

test('refuses to move the config if the guest is running, or its failed node is back online', async (t) => {
  const running = new Shelf(t);
  await running.bench.run(running.bench.pve.startByHand(101));
  await assert.rejects(running.move(), /CT 101 on pve1 is not proven to be off/);
  const back = new Shelf(t);
  await assert.rejects(back.move({ sourceAlive: false }), /pve1 is back online with data newer/);
  assert.deepEqual([...running.orders, ...back.orders], []);
});

test('a move that the shell refuses leaves nothing to roll back', async (t) => {
  const shelf = new Shelf(t);
  shelf.carriesOut = false;
  shelf.answer = { kind: 'not-sent', why: 'pve2 has no quorum' };
  await assert.rejects(shelf.move(), /pve2 has no quorum/);
  assert.equal(shelf.context.op.data.moved, null);
  // Every node that is online was tried, the original's own last.
  assert.deepEqual(
    shelf.orders.map((o) => o.split('@')[1]),
    ['pve2', 'pve3', 'pve1'],
  );
});

test('checks the guest list after a lost response to a move', async (t) => {
  const done = new Shelf(t);
  done.answer = { kind: 'unknown', why: 'the connection was lost' };
  assert.match(await done.move(), /disks on pve1 are unchanged/);
  const not = new Shelf(t);
  not.answer = done.answer;
  not.carriesOut = false;
  const before = not.bench.clock.now();
  await assert.rejects(not.move(), /CT 101 is still on pve1: .*connection was lost/);
  assert.ok(not.bench.clock.now() - before >= MINUTE, 'the command may arrive late');
  assert.equal(not.context.op.data.moved, null);
});

test('does not move the config back after the operation was taken over', async (t) => {
  const shelf = new Shelf(t);
  await shelf.move();
  const { bench, context, orders } = shelf;
  const self = { host: 'elsewhere', pid: 7, started: null };
  const other = openOperations(bench.dir, { clock: bench.clock, self, liveness: () => 'dead' });
  assert.ok(other.claim(other.load(context.op.id)));
  await assert.rejects(shelf.back(), /was taken over by process 7 on elsewhere/);
  assert.equal(orders.length, 1);
});

test('leaves the config aside if its vmid is taken, or the shell is unreachable', async (t) => {
  const shelf = new Shelf(t);
  await shelf.move();
  const { bench } = shelf;
  await bench.run(bench.pve.restore('pve3', 101));
  await assert.rejects(
    shelf.back(),
    /vmid 101 is in use on pve3, so the config of dns stays in \/etc\/pve\/proxwarden\/retired\//,
  );
  await bench.run(bench.pve.task('DELETE', '/nodes/pve3/lxc/101'));
  shelf.answer = { kind: 'not-sent', why: 'ssh does not reach it' };
  shelf.carriesOut = false;
  await assert.rejects(shelf.back(), /ssh does not reach it.*stays in/);
  assert.notEqual(shelf.context.op.data.moved, null);
  const early = new Shelf(t);
  await early.move();
  await early.bench.run(early.bench.pve.restore('pve1', 101));
  assert.match(await early.back(), /is on pve1$/);
});
