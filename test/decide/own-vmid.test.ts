/** Tests a container that has come home and has its own vmid again, as a later copy. Nothing may take that copy for the original. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../lib/decide/copies/find-copies.ts';
import { copyKey } from '../../lib/decide/copies/names.ts';
import { RETIRED_TAG, PROXWARDEN_TAG } from '../../lib/model/copies/lineage.ts';
import { backupOf, lineOf, MINUTE, NOW } from './parts.ts';
import { failedGates, world, type World } from './world.ts';

const HOME = lineOf({
  node: 'pve1',
  vmid: 101,
  epoch: 2,
  supersedes: 'pve2/1000101@1',
  at: NOW - 30 * MINUTE,
});

/** `dns` went to pve2 and came home, as the copy left on pve2 says. The state is lost. */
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

test('its own line says what it is', () => {
  assert.deepEqual(seen(cameHome()), ['pve1/101@2', ['pve2/1000101@1'], '']);
  assert.deepEqual(seen(alone()), ['pve1/101@2', [], '']);
});

test('its node is dead and the state lost: the copy that it took over from names it', () => {
  assert.deepEqual(seen(cameHome().dies('pve1').forgets('pve1')), ['pve1/101@2', ['pve2/1000101@1'], '']);
});

test('its node is dead, the state lost and the older copy removed: a backup of it says what it is', () => {
  const w = alone().dies('pve1').forgets('pve1');
  const [backup] = w.observation.backups;
  assert.ok(backup?.archived != null);
  const { archived } = backup;
  const holds = (lineage: typeof HOME): void => {
    w.observation.backups = [backup, backupOf({ at: NOW - MINUTE, archived: { ...archived, lineage } })];
  };
  holds(HOME);
  assert.deepEqual(seen(w), ['pve1/101@2', [], '']);
  // This copy was never started, so it holds nothing; and another container's line says nothing about this one.
  holds({ ...HOME, phase: 'restored' });
  assert.deepEqual(seen(w), ['pve1/101@0', [], '']);
  holds({ ...HOME, container: 'web' });
  assert.deepEqual(seen(w), ['pve1/101@0', [], '']);
  holds({ ...HOME, node: 'pve3', epoch: 3 });
  assert.match(
    String(seen(w)),
    /CT 101 on pve1 may be a later copy of dns, since there has been one of epoch 3/,
  );
});

test('its line was edited away and the state lost: neither it nor the older copy is touched', () => {
  const w = cameHome().but((x) => {
    x.view.lineages = x.view.lineages.filter((l) => l.vmid !== 101);
  });
  const [, superseded, problems] = seen(w);
  assert.deepEqual(superseded, []);
  assert.match(
    String(problems),
    /CT 101 on pve1 is a later copy of dns \(epoch 2\), and its notes do not say what it is/,
  );
  assert.ok(failedGates(w.answers('dns', 'refused').failed().decides()).includes('lineage'));
});

test('until the copy has come home the original is what it was, or is being replaced', () => {
  const bare = (patch: Parameters<World['changeDetail']>[2]) =>
    cameHome()
      .changeDetail('pve1', 101, patch)
      .but((x) => {
        x.view.lineages = x.view.lineages.filter((l) => l.vmid !== 101);
      });
  assert.deepEqual(seen(bare({ tags: [RETIRED_TAG] })), ['pve2/1000101@1', ['pve1/101@0'], '']);
  const being = /CT 101 on pve1 is being made right now, perhaps by another runner/;
  assert.match(String(seen(bare({ lock: 'create' }))), being);
  // At first the copy has the notes of the guest that it replaces. A container that is being moved, and one that was given up,
  // no longer name a next copy.
  const early = bare({ lock: 'create', tags: [RETIRED_TAG] }).but((x) => {
    x.view.lineages = x.view.lineages.map((l) => ({ ...l, line: { ...l.line, next: undefined } }));
  });
  assert.match(String(seen(early)), being);
});

test('the next failover passes over its epoch, with the state or without it', () => {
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

test('beside it on its node there is a later copy that the state knows: when that node dies it is still the original', () => {
  const w = world()
    .copy({ next: 'pve1/2000101@2' }, 'stopped')
    .changeDetail('pve2', 1_000_101, { tags: [PROXWARDEN_TAG, RETIRED_TAG] })
    .stops('pve1', 101)
    .copy({ node: 'pve1', epoch: 2, supersedes: 'pve2/1000101@1' });
  const as = ['pve1/2000101@2', ['pve2/1000101@1', 'pve1/101@0'], ''];
  assert.deepEqual(seen(w), as);
  assert.deepEqual(seen(w.dies('pve1')), as);
});
