/** Tests the autostart block: an HA group on 8.x, an HA rule on 9.x. There is never a plain `disabled` entry. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { removeGuard, setGuard } from '../../../../lib/act/original/ha-guard.ts';
import { isStrictRule } from '../../../../lib/decide/copies/ha-guard.ts';
import type { HaEntry, HaGroup, HaRule } from '../../../../lib/model/cluster/ha.ts';
import { ActEnvironment, SPEC } from '../environment.ts';

const ORIGINAL = { node: 'pve1', vmid: 101 };
const ANOTHER = { node: 'pve1', vmid: 102 };

type Context = ConstructorParameters<typeof ActEnvironment>[0];

/** A cluster of 8.4, or of 9.1, with another container on pve1. */
function cluster(t: Context, pve: 8 | 9): ActEnvironment {
  const another = { ...ANOTHER, hostname: 'web', running: true };
  return new ActEnvironment(t, {}, undefined, { pve, containers: [...SPEC.containers, another] });
}
const eight = (t: Context): Promise<ActEnvironment> => Promise.resolve(cluster(t, 8));
const nine = (t: Context): Promise<ActEnvironment> => Promise.resolve(cluster(t, 9));

function admin(bench: ActEnvironment, ...call: Parameters<ActEnvironment['pve']['admin']>): Promise<unknown> {
  return bench.run(bench.pve.admin(...call));
}

const RULE = {
  rule: 'pw-guard-pve1-101',
  type: 'node-affinity',
  nodes: 'pve1',
  resources: 'ct:101',
  strict: '1',
};

/** Adds a rule, and then removes the resources that it had to name. */
async function addRule(bench: ActEnvironment, rule: Readonly<Record<string, string>>): Promise<void> {
  const sids = (rule['resources'] ?? '').split(',');
  for (const sid of sids) await admin(bench, 'POST', '/cluster/ha/resources', { sid, state: 'ignored' });
  await admin(bench, 'POST', '/cluster/ha/rules', rule);
  for (const sid of sids) await admin(bench, 'DELETE', `/cluster/ha/resources/${sid}`, { purge: '0' });
}

interface HaSettings {
  readonly ha: readonly HaEntry[];
  readonly groups: readonly HaGroup[];
  readonly rules: readonly HaRule[];
}

/** Reads all settings of the HA manager. 8.x has no rules, and 9.x no groups once they are migrated. */
async function read({ api }: ActEnvironment): Promise<HaSettings> {
  const none = (): never[] => [];
  return {
    ha: await api.haResources(),
    groups: await api.haGroups().catch(none),
    rules: await api.haRules().catch(none),
  };
}

const settings = (bench: ActEnvironment): Promise<HaSettings> => bench.run(read(bench));
const set = (bench: ActEnvironment, by = 'op-1', which = ORIGINAL): Promise<string> =>
  bench.run(setGuard(bench.context, bench.api, which, by));
const remove = (bench: ActEnvironment, which = ORIGINAL, by?: string): Promise<boolean> =>
  bench.run(removeGuard(bench.context, bench.api, which, by));

/**
 * Entries that would move their container to an online node within a minute
 * (docs/dev/proxmox.md, “Autostart block”).
 */
function plain({ ha, groups, rules }: HaSettings): string[] {
  return ha
    .filter(({ sid, state, group }) => {
      const restricted = groups.some((g) => g.group === group && g.restricted && g.nodes.join() === 'pve1');
      const strict = rules.some((r) => r.resources.includes(sid) && isStrictRule(r, ORIGINAL));
      return state !== 'ignored' && !restricted && !strict;
    })
    .map(({ sid, state }) => `${sid} ${state}`);
}

test('the autostart block is a disabled entry in a single-node group, and setting it is idempotent', async (t) => {
  const bench = await eight(t);
  for (let twice = 0; twice < 2; twice += 1) await set(bench);
  assert.deepEqual(bench.pve.writes, ['create group pw-guard-pve1', 'create ha ct:101']);
  const { groups, ha } = await settings(bench);
  assert.deepEqual(groups, [{ group: 'pw-guard-pve1', nodes: ['pve1'], restricted: true }]);
  assert.deepEqual(
    ha.map(({ sid, state, group }) => ({ sid, state, group })),
    [{ sid: 'ct:101', state: 'disabled', group: 'pw-guard-pve1' }],
  );
});

test('does not use a foreign group with the same name', async (t) => {
  for (const spoilt of [{ restricted: '0' }, { nodes: 'pve2' }, { nodes: 'pve1,pve2' }]) {
    const bench = await eight(t);
    const group = { group: 'pw-guard-pve1', nodes: 'pve1', restricted: '1', ...spoilt };
    await admin(bench, 'POST', '/cluster/ha/groups', group);
    await assert.rejects(set(bench), /the HA manager could start the guest elsewhere/);
    assert.deepEqual(bench.pve.writes, []);
  }
});

test('rejects an autostart block that reads back differently', async (t) => {
  const bench = await eight(t);
  await admin(bench, 'POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'started' });
  await assert.rejects(set(bench), /its HA entry is started in no group/);
});

test('removal deletes the entry, and the group once it is empty', async (t) => {
  const bench = await eight(t);
  await set(bench);
  await set(bench, 'op-2', ANOTHER);
  assert.equal(await remove(bench), true);
  assert.equal((await settings(bench)).groups.length, 1);
  assert.equal(await remove(bench, ANOTHER), true);
  assert.deepEqual(await settings(bench), { ha: [], groups: [], rules: [] });
  assert.equal(await remove(bench), false);
});

test('removal skips entries in other groups, and those of other operations', async (t) => {
  const bench = await eight(t);
  await admin(bench, 'POST', '/cluster/ha/groups', { group: 'theirs', nodes: 'pve1' });
  await admin(bench, 'POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'disabled', group: 'theirs' });
  assert.equal(await remove(bench), false);
  await admin(bench, 'DELETE', '/cluster/ha/resources/ct:101');
  await set(bench);
  assert.equal(await remove(bench, ORIGINAL, 'op-2'), false);
  assert.equal((await settings(bench)).ha.length, 1);
});

test('on 9.x the entry is created as ignored, and disabled once its strict rule exists', async (t) => {
  const bench = await nine(t);
  for (let twice = 0; twice < 2; twice += 1) await set(bench);
  assert.deepEqual(bench.pve.writes, [
    'create ha ct:101',
    'create rule pw-guard-pve1-101',
    'set ha ct:101 disabled',
  ]);
  assert.ok((await settings(bench)).rules.some((rule) => isStrictRule(rule, ORIGINAL)));
  bench.pve.writes.length = 0;
  assert.equal(await remove(bench), true);
  assert.deepEqual(bench.pve.writes, ['delete ha ct:101']);
  assert.deepEqual(await settings(bench), { ha: [], groups: [], rules: [] });
  assert.equal(await remove(bench), false);
});

const THEIRS = { group: 'theirs', nodes: ['pve2', 'pve3'], restricted: false };

/** A cluster that was upgraded to 9.x and has a foreign group. No group is migrated while a node is offline. */
async function upgraded(t: Context): Promise<ActEnvironment> {
  const bench = await eight(t);
  await admin(bench, 'POST', '/cluster/ha/groups', { group: 'theirs', nodes: 'pve2,pve3' });
  Object.assign(bench.spec, { pve: 9 });
  return bench;
}

for (const [what, made, left] of [
  ['8.x', eight, []],
  ['9.x', nine, []],
  ['9.x with groups', upgraded, [THEIRS]],
] as const satisfies readonly (readonly [string, typeof nine, readonly unknown[]])[])
  test(`a kill at any write leaves no plain entry, and the next run resumes (${what})`, async (t) => {
    for (const when of ['before', 'after'] as const)
      for (let cut = 1; cut <= 8; cut += 1) {
        const bench = await made(t);
        let writes = 0;
        let killed = false;
        bench.pve.onWrite = async () => {
          // Checks the state after the writes so far.
          assert.deepEqual(plain(await read(bench)), [], `${when} write ${cut}`);
          writes += 1;
          if (writes === (when === 'before' ? cut : cut + 1) && !killed) {
            killed = true;
            throw new Error('killed');
          }
        };
        const attempt = async (work: () => Promise<unknown>): Promise<void> => {
          try {
            await work();
          } catch (error) {
            if (!killed) throw error;
            await work();
          }
          assert.deepEqual(plain(await settings(bench)), []);
        };
        await attempt(() => set(bench));
        assert.deepEqual(
          (await settings(bench)).ha.map(({ sid, state }) => ({ sid, state })),
          [{ sid: 'ct:101', state: 'disabled' }],
        );
        await attempt(() => remove(bench));
        assert.deepEqual(await settings(bench), { ha: [], rules: [], groups: left }, `${when} ${cut}`);
      }
  });

/** Migrates groups as Proxmox does once all nodes run 9.x and are online: comments and states stay as they are. */
async function migrateGroups(bench: ActEnvironment): Promise<void> {
  const { ha, groups } = await settings(bench);
  for (const { sid } of ha) await admin(bench, 'DELETE', `/cluster/ha/resources/${sid}`);
  for (const { group } of groups) await admin(bench, 'DELETE', `/cluster/ha/groups/${group}`);
  for (const { sid, comment } of ha)
    await admin(bench, 'POST', '/cluster/ha/resources', { sid, state: 'ignored', comment });
  for (const { group, nodes, restricted } of groups) {
    const resources = ha.filter((entry) => entry.group === group).map(({ sid }) => sid);
    if (resources.length === 0) continue;
    await admin(bench, 'POST', '/cluster/ha/rules', {
      ...RULE,
      rule: `ha-group-${group}`,
      nodes: nodes.join(),
      resources: resources.join(),
      strict: restricted ? '1' : '0',
    });
  }
  for (const { sid, state } of ha) await admin(bench, 'PUT', `/cluster/ha/resources/${sid}`, { state });
}

test('uses a group until groups are migrated, and recognizes the migrated rule', async (t) => {
  const bench = await upgraded(t);
  for (let twice = 0; twice < 2; twice += 1) assert.match(await set(bench), /^autostart block ct:101 is set/);
  assert.deepEqual(bench.pve.writes, [
    'create ha ct:101',
    'delete ha ct:101',
    'create group pw-guard-pve1',
    'create ha ct:101',
  ]);
  await set(bench, 'op-1', ANOTHER);
  await migrateGroups(bench);
  bench.pve.writes.length = 0;
  assert.match(await set(bench, 'op-2'), /^autostart block ct:101 is set/);
  assert.deepEqual(bench.pve.writes, []);
  for (const which of [ORIGINAL, ANOTHER]) assert.equal(await remove(bench, which), true);
  assert.deepEqual(await settings(bench), { ha: [], rules: [], groups: [] });
});

test('recognizes and removes a partial autostart block on 9.x', async (t) => {
  const comment = 'ProxWarden guard, op-1: keeps a superseded original down';
  for (const [state, withRule] of [
    ['ignored', false],
    ['ignored', true],
    ['disabled', true],
    [null, true],
  ] as const) {
    const bench = await nine(t);
    if (withRule) await addRule(bench, RULE);
    if (state !== null)
      await admin(bench, 'POST', '/cluster/ha/resources', { sid: 'ct:101', state, comment });
    assert.equal(await remove(bench), true);
    assert.deepEqual(await settings(bench), { ha: [], rules: [], groups: [] });
  }
});

test('on 9.x, foreign entries are kept, and a foreign rule with the same name is not used', async (t) => {
  for (const state of ['started', 'disabled', 'ignored']) {
    const bench = await nine(t);
    await admin(bench, 'POST', '/cluster/ha/resources', { sid: 'ct:101', state, comment: 'theirs' });
    await assert.rejects(set(bench), /cannot verify the autostart block/);
    assert.equal(await remove(bench), false);
    assert.deepEqual(bench.pve.writes, []);
  }
  for (const spoilt of [
    { strict: '0' },
    { disable: '1' },
    { nodes: 'pve2' },
    { nodes: 'pve1,pve2' },
    { resources: 'ct:102' },
    { type: 'resource-affinity', affinity: 'positive', resources: 'ct:101,ct:102' },
  ]) {
    const bench = await nine(t);
    await addRule(bench, { ...RULE, ...spoilt });
    await assert.rejects(set(bench), /the HA manager could start the guest elsewhere/);
    assert.deepEqual(plain(await settings(bench)), []);
  }
});
