/** The budget of `init` promises no failover that the placement refuses. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { budget, VOLUME } from '../../../lib/decide/backups/budget.ts';
import type { PlacementInput } from '../../../lib/decide/placement/placement-input.ts';
import { choosePlacement } from '../../../lib/decide/placement/placement.ts';
import { reserve } from '../../../lib/decide/placement/reservations.ts';
import { resourceDemandOf } from '../../../lib/decide/placement/resource-demand.ts';
import { budgetInput } from '../../../lib/features/doctor/decide/backups/space-budget.ts';
import type { Reservations } from '../../../lib/model/copies/pending-copy.ts';
import { configFacts, configFromText } from '../../../lib/pve/replies/parse.ts';
import { sum } from '../../../lib/util/lists.ts';
import { fc } from '../../seeded.ts';
import { backupOf, copyOf, detailOf, GIB } from '../../support/decide/parts.ts';
import { World } from '../../support/decide/world.ts';

const TARGET = { cluster: 'home', node: 'pve2' };

/** All sizes are GiB. */
const homes = fc.record({
  layout: fc.constantFrom('lvmthin', 'thin volume', 'lvm', 'zfspool', 'zfspool without sparse'),
  size: fc.constantFrom(54, 141, 349),
  usedShare: fc.integer({ min: 0, max: 90 }).map((percent) => percent / 100),
  guests: fc.array(
    fc.record({
      isVm: fc.boolean(),
      data: fc.integer({ min: 1, max: 30 }),
      unused: fc.integer({ min: 1, max: 300 }),
    }),
    { minLength: 1, maxLength: 8, size: 'max' },
  ),
});

test('after a node failure, the placement accepts every guest that the budget has accepted', () => {
  const seen = { accepted: 0, refused: 0 };
  const property = fc.property(homes, ({ layout, size, usedShare, guests }) => {
    const w = new World(['pve1', 'pve2']);
    const isZfs = layout.startsWith('zfspool');
    const pool = w.view.storages.find(({ node, storage }) => node === 'pve2' && storage === 'local');
    assert.ok(pool !== undefined);
    Object.assign(pool, {
      type: isZfs ? 'zfspool' : layout === 'lvm' ? 'lvm' : 'lvmthin',
      content: ['rootdir', 'images'],
      total: size * GIB,
      used: size * usedShare * GIB,
      ...(layout === 'zfspool without sparse' ? { reservesVmDisks: true } : {}),
    });
    const large = { ...pool, type: 'dir', total: 9000 * GIB, used: 0 };
    const sites = [
      { node: 'pve1', storage: 'own1', disk: { ...large, node: 'pve1', storage: 'own1' } },
      { node: 'pve2', storage: 'own2', disk: { ...(isZfs ? pool : large), type: 'dir', storage: 'own2' } },
    ];
    const exposed = guests.map(({ isVm, data, unused }, index) => {
      const [name, vmid] = [`g${index}`, 110 + index];
      const disk = `${isVm ? 'scsi0' : 'rootfs'}: tank:vm-${vmid}-disk-0,size=${data + unused}G`;
      const { config } = configFacts(configFromText(disk), isVm ? 'qemu' : 'lxc');
      w.has({ name, vmid, nodes: [TARGET] }).but(({ view }) =>
        Object.assign(view.guests.at(-1) ?? {}, { diskUsed: isVm ? 0 : data * GIB }),
      );
      return {
        guest: w.container(name),
        at: copyOf({ node: 'pve1', vmid, ...(isVm ? { type: 'qemu' } : {}) }),
        detail: { ...detailOf('pve1', vmid), config },
        backup: backupOf({ vmid, size: data * 0.6 * GIB }),
        data: data * GIB,
      };
    });
    const volumes = new Map(exposed.map(({ at, data }) => [`vm-${at.vmid}-disk-0`, data]));
    const measured = new Map([
      ['pve1', { volumes, pools: [], archives: exposed.map(({ backup }) => backup) }],
      ['pve2', { volumes: new Map(layout === 'thin volume' ? [[VOLUME, 0]] : []), pools: [], archives: [] }],
    ]);
    const input = budgetInput({ facts: w }, { view: w.view, facts: { storages: [] } }, exposed, {
      ...w.view,
      sites,
      from: 'jobs',
      jobs: [],
      measured,
    });
    const { keepers } = budget(input.nodes, input.guests);
    const kept = input.guests.filter(({ name }) => keepers.has(name));
    if (isZfs || layout === 'thin volume')
      pool.used = (pool.used ?? 0) + sum(kept.map(({ keep, archive }) => keep * archive));
    w.dies('pve1');
    const reserved: Reservations = new Map();
    for (const { guest, at, detail, backup, data } of exposed.filter((each) =>
      keepers.has(each.guest.name),
    )) {
      const search: PlacementInput = {
        guest,
        current: at,
        observation: w.observation,
        backup,
        memory: 0,
        diskUsed: data,
        config: detail.config,
        vmidIn: () => 1_000_000 + at.vmid,
        reserved,
        apart: [],
      };
      assert.deepEqual(choosePlacement(search).rejected, []);
      reserve(reserved, w.view, TARGET, resourceDemandOf(search, TARGET));
    }
    seen.accepted += kept.length;
    seen.refused += guests.length - kept.length;
  });
  fc.assert(property, { numRuns: 400 });
  assert.ok(seen.accepted > 200 && seen.refused > 200, JSON.stringify(seen));
});
