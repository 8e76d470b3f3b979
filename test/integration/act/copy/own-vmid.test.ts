/** Tests whether a failback restores the guest's original vmid, and which copies may be replaced for that. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { replacesRetiredCopy } from '../../../../lib/act/copy/overwrite-check.ts';
import { decideOwnVmid } from '../../../../lib/act/copy/own-vmid.ts';
import { formatLineage, PROXWARDEN_TAG } from '../../../../lib/model/copies/lineage.ts';
import type { TaskListEntry } from '../../../../lib/pve/replies/guest.ts';
import { at, configOf, guestOf, HOUR, lineOf, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';
import { ActEnvironment } from '../environment.ts';

const MOVED_AT = NOW - 2 * HOUR;

const DUMP: TaskListEntry = {
  upid: 'UPID:pve1:dump',
  node: 'pve1',
  type: 'vzdump',
  id: '101',
  user: 'proxwarden@pve!ha',
  startedAt: MOVED_AT - HOUR,
  endedAt: MOVED_AT - HOUR,
  exitstatus: 'OK',
  ours: true,
};

/** dns was moved to pve2 two hours ago. Its original was backed up right before, and has been stopped on pve1 since. */
async function homeward(
  t: TestContext,
  change: (w: World, bench: ActEnvironment) => unknown = () => undefined,
  home = 'pve1',
) {
  const bench = new ActEnvironment(t, { home });
  bench.api.tasks = () => Promise.resolve([DUMP]);
  const w = world().entry('dns', { home }).stops('pve1', 101).copy({ at: MOVED_AT, whole: 'yes' });
  const mounts = configOf().mounts.map((mount) => ({ ...mount, source: 'local:vm-1000101-disk-0' }));
  w.changeDetail('pve2', 1_000_101, { config: configOf({ mounts }) });
  change(w, bench);
  const found = await bench.run(
    decideOwnVmid(
      bench.context,
      w.container(),
      { to: { cluster: 'home', node: home }, choice: 'keep-original' },
      w.observation,
    ),
  );
  assert.ok(found !== null);
  return found;
}

test('a failback replaces an original without unique data, and reuses its vmid', async (t) => {
  const { own, gate } = await homeward(t);
  assert.match(gate.evidence, /^returns to CT 101 and replaces the older copy, which has no unique data/);
  assert.equal(own?.over?.vmid, 101);
});

test('a failback reuses the original vmid if it is free', async (t) => {
  const { own, gate } = await homeward(t, (w) => {
    w.view.guests = w.view.guests.filter((g) => g.vmid !== 101);
    w.view.details = w.view.details.filter((d) => d.vmid !== 101);
  });
  assert.match(gate.evidence, /whose vmid is free/);
  assert.deepEqual(own, { over: null });
});

const ANOTHER: readonly (readonly [string, RegExp, (w: World, bench: ActEnvironment) => unknown])[] = [
  [
    'the old one has an HA entry',
    /the HA entry ct:101 \(started\) exists/,
    (w) => w.view.ha.push({ sid: 'ct:101', state: 'started', group: null, comment: '' }),
  ],
  [
    'another guest has the old one',
    /VM 101 on pve3 is not an older copy of dns/,
    (w) => {
      w.view.guests = [
        guestOf('pve3', 101, { type: 'qemu' }),
        ...w.view.guests.filter((g) => g.vmid !== 101),
      ];
    },
  ],
  [
    'the original has been started since',
    /changes since it was replaced \(task vzstart\)/,
    (_, { api }) => {
      const started = { ...DUMP, upid: 'UPID:pve1:start', type: 'vzstart', startedAt: NOW - HOUR };
      api.tasks = () => Promise.resolve([DUMP, started]);
    },
  ],
  [
    'the original is locked',
    /it is locked \(backup\)/,
    (w) => w.changeDetail('pve1', 101, { lock: 'backup' }),
  ],
];
for (const [what, why, change] of ANOTHER)
  test(`a failback uses a new vmid if ${what}`, async (t) => {
    const { own, gate } = await homeward(t, change);
    assert.equal(own, null);
    assert.match(gate.evidence, /^a new vmid instead of CT 101, because /);
    assert.match(gate.evidence, why);
  });

test('a failback uses a new vmid if the home node has changed', async (t) => {
  const { own, gate } = await homeward(t, undefined, 'pve3');
  assert.equal(own, null);
  assert.match(gate.evidence, /it is not on the target node pve3/);
});

test('rechecks the original right before the restore', async (t) => {
  const bench = new ActEnvironment(t, { home: 'pve1' });
  const operation = bench.operation();
  const asked = (over = at('pve1/101@0')) => bench.run(replacesRetiredCopy(operation, { over }));
  assert.equal(await asked(), false, 'no copy supersedes it, so Proxmox VE refuses to overwrite it');
  const line = lineOf({ at: MOVED_AT, whole: 'yes' });
  await bench.run(
    bench.pve.restore('pve2', 1_000_101, { tags: PROXWARDEN_TAG, description: formatLineage(line) }),
  );
  await bench.run(bench.pve.startByHand(1_000_101));
  assert.equal(await asked(at('pve1/101@2')), false, 'the generation differs');
  await assert.rejects(asked(), /cannot replace CT 101 on pve1: it is not proven to be stopped/);
});
