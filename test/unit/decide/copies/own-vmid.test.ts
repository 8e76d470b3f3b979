/** Tests a guest that is back on its home node with its own vmid, as a later copy, which must never be taken for the original. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { copyKey } from '../../../../lib/decide/copies/names.ts';
import { RETIRED_TAG, PROXWARDEN_TAG } from '../../../../lib/model/copies/lineage.ts';
import { backupOf, lineOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { failedGates, world, type World } from '../../../support/decide/world.ts';

const HOME = lineOf({
  node: 'pve1',
  vmid: 101,
  epoch: 2,
  supersedes: 'pve2/1000101@1',
  at: NOW - 30 * MINUTE,
});

/** `dns` moved to pve2 and back, as the copy left on pve2 records. The state is lost. */
function cameHome(): World {
  return world()
    .copy({ next: 'pve1/101@2' }, 'stopped')
    .changeDetail('pve2', 1_000_101, { tags: [PROXWARDEN_TAG, RETIRED_TAG] })
    .but((w) => {
      w.view.lineages.push({ node: 'pve1', vmid: 101, line: HOME });
      w.state.containers = {};
    });
}

/** The older copy has been deleted since. */
function alone(): World {
  return cameHome().but((w) => {
    w.view.guests = w.view.guests.filter((g) => g.vmid === 101);
    w.view.details = w.view.details.filter((d) => d.vmid === 101);
    w.view.lineages = w.view.lineages.filter((l) => l.vmid === 101);
  });
}

function seen(w: World) {
  const { current, superseded, problems } = copiesOf(w.container(), w.observation, w.state.containers['dns']);
  return [current && copyKey(current), superseded.map((i) => copyKey(i)), problems.join('; ')];
}

test('a returned copy is identified by its lineage line', () => {
  assert.deepEqual(seen(cameHome()), ['pve1/101@2', ['pve2/1000101@1'], '']);
  assert.deepEqual(seen(alone()), ['pve1/101@2', [], '']);
});

test('with its node down and the state lost, a returned copy is identified by its predecessor', () => {
  assert.deepEqual(seen(cameHome().dies('pve1').forgets('pve1')), ['pve1/101@2', ['pve2/1000101@1'], '']);
});

test('with its node down, the state lost and its predecessor deleted, a returned copy is identified by its backup', () => {
  const w = alone().dies('pve1').forgets('pve1');
  const [backup] = w.observation.backups;
  assert.ok(backup?.archived != null);
  const { archived } = backup;
  const holds = (lineage: typeof HOME): void => {
    w.observation.backups = [backup, backupOf({ at: NOW - MINUTE, archived: { ...archived, lineage } })];
  };
  holds(HOME);
  assert.deepEqual(seen(w), ['pve1/101@2', [], '']);
  // A copy that was never started holds no data, and another guest's line is no evidence about this one.
  holds({ ...HOME, phase: 'restored' });
  assert.deepEqual(seen(w), ['pve1/101@0', [], '']);
  holds({ ...HOME, container: 'web' });
  assert.deepEqual(seen(w), ['pve1/101@0', [], '']);
  holds({ ...HOME, node: 'pve3', epoch: 3 });
  assert.match(String(seen(w)), /CT 101 on pve1 may be a newer copy of dns \(generation 3 has existed\)/);
});

test('with its line removed and the state lost, neither a returned copy nor its predecessor is touched', () => {
  const w = cameHome().but((x) => {
    x.view.lineages = x.view.lineages.filter((l) => l.vmid !== 101);
  });
  const [, superseded, problems] = seen(w);
  assert.deepEqual(superseded, []);
  assert.match(
    String(problems),
    /CT 101 on pve1 is a newer copy of dns \(generation 2\), but its notes have no valid lineage line/,
  );
  assert.ok(failedGates(w.answers('dns', 'refused').failed().decides()).includes('lineage'));
});

test('until the copy has returned, the vmid holds the original or its replacement in progress', () => {
  const bare = (patch: Parameters<World['changeDetail']>[2]) =>
    cameHome()
      .changeDetail('pve1', 101, patch)
      .but((x) => {
        x.view.lineages = x.view.lineages.filter((l) => l.vmid !== 101);
      });
  assert.deepEqual(seen(bare({ tags: [RETIRED_TAG] })), ['pve2/1000101@1', ['pve1/101@0'], '']);
  const being = /CT 101 on pve1 is being created, possibly by another ProxWarden host/;
  assert.match(String(seen(bare({ lock: 'create' }))), being);
  // At first the copy has the notes of the guest that it replaces. A container that is being moved, and one that was given up,
  // no longer name a next copy.
  const early = bare({ lock: 'create', tags: [RETIRED_TAG] }).but((x) => {
    x.view.lineages = x.view.lineages.map((l) => ({ ...l, line: { ...l.line, next: undefined } }));
  });
  assert.match(String(seen(early)), being);
});

test('the next failover skips the returned copy’s epoch, with or without the state', () => {
  const due = (w: World) => {
    w.dies('pve1').answers('dns', 'silent').plug('pve1').reads('pve1', 'off').failed();
    const { action, why } = w.decides();
    assert.ok(action !== null, why);
    return [copyKey(action.from), action.epoch, action.vmid];
  };
  const backedUp = (w: World) =>
    w.entry('dns', { macs: ['BC:24:11:00:01:01'] }).but((x) => {
      const [backup] = x.observation.backups;
      if (backup?.archived == null) return;
      x.observation.backups = [
        backupOf({ at: NOW - MINUTE, archived: { ...backup.archived, lineage: HOME } }),
      ];
    });
  assert.deepEqual(due(backedUp(cameHome())), ['pve1/101@2', 3, 3_000_101]);
  assert.deepEqual(due(backedUp(alone())), ['pve1/101@2', 3, 3_000_101]);
});

test('an original stays the original when it fails on the same node as a known later copy', () => {
  const w = world()
    .copy({ next: 'pve1/2000101@2' }, 'stopped')
    .changeDetail('pve2', 1_000_101, { tags: [PROXWARDEN_TAG, RETIRED_TAG] })
    .stops('pve1', 101)
    .copy({ node: 'pve1', epoch: 2, supersedes: 'pve2/1000101@1' });
  const as = ['pve1/2000101@2', ['pve2/1000101@1', 'pve1/101@0'], ''];
  assert.deepEqual(seen(w), as);
  assert.deepEqual(seen(w.dies('pve1')), as);
});
