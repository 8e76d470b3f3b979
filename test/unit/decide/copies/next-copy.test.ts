import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import {
  lowestEpochOf,
  nextEpoch,
  freeVmidCount,
  mayBeLaterCopyVmid,
  vmidInOtherCluster,
  vmidsOutside,
} from '../../../../lib/decide/copies/next-copy.ts';
import { derivedVmids, poolSize, vmidOfEpoch } from '../../../../lib/model/inventory/vmid-pool.ts';
import { containerOf } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const DERIVED = { failover: { vmids: derivedVmids(101) } };

test('derived vmids last for 899 moves and leave out those of other clusters', () => {
  const guest = containerOf(DERIVED);
  assert.equal(poolSize(guest), 899);
  const all = Array.from({ length: 899 }, (_, index) => vmidOfEpoch(guest, index + 1));
  assert.equal(new Set(all).size, 899);
  assert.deepEqual(all.slice(8, 11), [9_000_101, 11_000_101, 12_000_101]);
  assert.equal(all.at(-1), 998_000_101);
  assert.equal(vmidOfEpoch(guest, 900), 1_000_101);
  assert.ok(all.every((vmid) => Math.floor(vmid / 1_000_000) % 10 !== 0 && vmid < 999_999_999));
  // The result doesn't depend on the direction.
  assert.deepEqual(
    all.map((vmid) => lowestEpochOf(guest, 'home', vmid)),
    all.map((_, index) => index + 1),
  );
  for (const other of [101, 102, 10_000_101, 999_000_101, 1_000_102])
    assert.equal(lowestEpochOf(guest, 'home', other), other === 101 ? 0 : null, String(other));
});

test('the next copy skips a vmid that is taken, unless its holder may be that same copy', () => {
  const w = world().entry('dns', DERIVED);
  const next = (): number => nextEpoch(w.container(), w.view, 1);
  assert.equal(next(), 2);
  w.runs('pve3', 2_000_101, { type: 'qemu' });
  assert.equal(next(), 3);
  w.runs('pve3', 3_000_101, { lock: 'create' }, { lock: 'create', status: 'stopped' });
  assert.equal(next(), 3, 'another host is creating it, and Proxmox VE refuses a second one');
  w.changeDetail('pve3', 3_000_101, { lock: null });
  assert.equal(next(), 4, 'a stranger');
  w.copy({ epoch: 4, node: 'pve3', phase: 'restored' }, 'stopped', false);
  assert.equal(next(), 4, 'created, but not started yet');
});

test('listed vmids come first and are reused, and derived vmids follow if all are taken', () => {
  const w = world().entry('dns', { failover: { vmids: [901, 902, 903] } });
  const next = (highest: number): number =>
    vmidOfEpoch(w.container(), nextEpoch(w.container(), w.view, highest));
  const left = (): number => freeVmidCount(w.container(), w.view, 3, 2);
  w.copy({ epoch: 2, vmid: 902, node: 'pve3', supersedes: 'pve2/901@1' }, 'stopped', false);
  w.copy({ epoch: 3, vmid: 903, node: 'pve2', supersedes: 'pve3/902@2' });
  assert.equal(next(3), 901);
  w.copy({ epoch: 1, vmid: 901, node: 'pve2' }, 'stopped', false);
  assert.equal(next(3), 1_000_101);
  assert.equal(left(), 2);
  w.entry('dns', { vmid: 1_000_777, failover: { vmids: [901, 902, 903] } });
  assert.equal(left(), 0, 'nothing derives from so large a vmid');
  assert.equal(next(3), 901, 'the holder of this vmid is reported');
});

test('a guest on an unresponsive node may be a later copy if it has the next copy’s vmid', () => {
  const w = world().entry('dns', { failover: { vmids: [901, 902, 903] } });
  w.copy({ epoch: 1, vmid: 901, node: 'pve2' }, 'stopped', false);
  w.copy({ epoch: 3, vmid: 903, node: 'pve2', supersedes: 'pve3/902@2' });
  // Epoch 4 would get 901, which is taken, so the next epoch is 5, with 902, whose last holder has been deleted.
  w.runs('pve3', 902, { status: 'stopped' }).dies('pve3');
  const problems = (): readonly string[] =>
    copiesOf(w.container(), w.observation, w.state.containers['dns']).problems;
  assert.deepEqual(problems(), [], 'the line of 903 says that it took over from it');
  w.view.lineages = w.view.lineages.map((l) =>
    l.vmid === 903 ? { ...l, line: { ...l.line, supersedes: 'pve2/901@1' } } : l,
  );
  assert.match(problems().join(), /CT 902 on pve3 may be a newer copy of dns/);
});

test('finds copies with the alternating vmids of earlier versions, and suspects them if the state is empty', () => {
  const w = world().entry('dns', DERIVED);
  w.copy({ epoch: 10, vmid: 1_000_101, node: 'pve2', supersedes: 'pve3/9000101@9' });
  const seen = (): ReturnType<typeof copiesOf> =>
    copiesOf(w.container(), w.observation, w.state.containers['dns']);
  assert.deepEqual([seen().current?.vmid, seen().problems], [1_000_101, []]);
  assert.equal(vmidOfEpoch(w.container(), nextEpoch(w.container(), w.view, 10)), 12_000_101);
  // The container's eleventh copy has the second vmid.
  w.runs('pve3', 2_000_101).dies('pve3');
  assert.deepEqual(seen().problems, []);
  w.record('dns', { current: null });
  assert.match(seen().problems.join(), /CT 2000101 on pve3 may be a newer copy/);
});

test('a copy takes no vmid that is in use in another of its clusters', () => {
  const there = { backupStorage: 'nas', restoreStorage: 'local', mountStorage: {} };
  const guest = {
    ...containerOf({ failover: { vmids: [5001, 5002] } }),
    nodes: [{ cluster: 'attic', node: 'pve9' }],
    elsewhere: { attic: { ...there, vmids: [101, 5001, 5002, 10_000_101] } },
  };
  const outside = (cluster: string, vmid: number): ReturnType<typeof vmidsOutside> =>
    vmidsOutside(guest, { clusters: {} }, { containers: {} }, [{ cluster, vmid }]);
  assert.equal(vmidInOtherCluster(guest, 'attic', [], new Set()), 5001);
  assert.equal(vmidInOtherCluster(guest, 'attic', [], outside('home', 5001)('attic')), 5002);
  assert.equal(vmidOfEpoch(guest, nextEpoch(guest, undefined, 1, outside('attic', 5002)('home'))), 5001);
  // A host that does not know the copy in attic must still suspect the vmid that was taken instead.
  assert.ok(mayBeLaterCopyVmid(guest, world().view, { vmid: 5001, highest: 1, known: true }));
});
