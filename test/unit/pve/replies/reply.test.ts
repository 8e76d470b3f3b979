/** Tests what a malformed field or row does to a reply: it is unknown, skipped and reported, or makes the reply unusable. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type * as z from 'zod';
import { backupViews, taskEntries } from '../../../../lib/pve/replies/guest.ts';
import * as doctor from '../../../../lib/pve/replies/inspect-schemas.ts';
import { configFacts, configFromReply } from '../../../../lib/pve/replies/parse.ts';
import { readReply } from '../../../../lib/pve/replies/reply.ts';
import * as schemas from '../../../../lib/pve/replies/schemas.ts';
import { storageDefinitionsReply } from '../../../../lib/pve/replies/storage-schema.ts';
import { endpointViewFrom, resourcesFrom } from '../../../../lib/pve/resources/cluster.ts';
import { NodesReply } from '../../../../lib/pve/resources/survey.ts';
import { UPID } from '../../../support/pve/harness.ts';

/** An s3fs mount reports a size of 16 EiB. */
const EIB = 18_446_744_073_692_774_400;
const ODD: readonly unknown[] = [EIB, null, {}, [], [null], '\u0000', true, -1, 0.5];

type Entry = Readonly<Record<string, unknown>>;
type Lists = Readonly<Record<string, readonly [z.ZodType<readonly unknown[]>, Entry]>>;

function read<T>(schema: z.ZodType<T>, given: unknown): { data: T; skipped: readonly string[] } {
  const reply = readReply(schema, given);
  assert.ok(reply.ok, JSON.stringify(reply));
  return reply;
}

/** The row with each odd value in each field but its type. */
function spoiled(row: Entry): Entry[] {
  return Object.keys(row).flatMap((key) =>
    key === 'type' ? [] : ODD.map((odd) => ({ ...row, [key]: odd })),
  );
}

const choices: Lists = {
  bridges: [
    schemas.NetworkReply,
    { iface: 'vmbr0', type: 'bridge', bridge_ports: 'eno1', bridge_vlan_aware: 1, bridge_vids: '2-4094' },
  ],
  certificates: [NodesReply, { node: 'pve1', ssl_fingerprint: 'AB' }],
};

for (const [what, [schema, row]] of Object.entries(choices))
  test(`a malformed row is either read or reported, and does not affect the other ${what}`, () => {
    const [plain] = read(schema, [row]).data;
    for (const odd of spoiled(row)) {
      const { data, skipped } = read(schema, [odd, row]);
      assert.deepEqual([data.at(-1), data.length + skipped.length], [plain, 2], JSON.stringify(odd));
    }
    assert.equal(readReply(schema, [{ x: 1 }]).ok, false, 'a reply without any readable row is unusable');
  });

const evidence: Lists = {
  nodes: [schemas.ClusterStatusReply, { type: 'node', name: 'pve1', online: 1, local: 1, ip: '10.0.0.11' }],
  groups: [schemas.HaGroupsReply, { group: 'a', nodes: 'pve1', restricted: 1 }],
  rules: [schemas.HaRulesReply, { rule: 'a', type: 'x', nodes: 'pve1', resources: 'ct:1', disable: 0 }],
  disks: [schemas.VolumesReply, { volid: 'local:vm-101-disk-0', content: 'images', vmid: 101, size: 1 }],
  jobs: [doctor.BackupJobsReply, { id: 'a', enabled: 1, vmid: '1', 'prune-backups': 'keep-all=1' }],
  storages: [storageDefinitionsReply(), { storage: 'nas', type: 'nfs', shared: 1, disable: 0 }],
  'replication jobs': [doctor.ReplicationReply, { id: '101-0', guest: 101, target: 'pve2', disable: 0 }],
  users: [doctor.UsersReply, { userid: 'a@pve', tokens: [{ tokenid: 'cli', expire: 0, privsep: 0 }] }],
};

for (const [what, [schema, row]] of Object.entries(evidence))
  test(`a list of ${what} is either complete or unusable`, () => {
    assert.equal(read(schema, [row, row]).data.length, 2);
    for (const odd of [...spoiled(row), {}]) {
      const reply = readReply(schema, [odd, row]);
      assert.ok(!reply.ok || reply.data.length === 2, JSON.stringify(odd));
    }
  });

test('an unusable reply names the row and the field', () => {
  const jobs = [{ id: 'daily' }, { id: 'weekly', enabled: 'maybe' }];
  assert.deepEqual(readReply(doctor.BackupJobsReply, jobs), {
    ok: false,
    problem: 'enabled of weekly: is neither 0 nor 1',
  });
  assert.deepEqual(readReply(schemas.NetstatReply, [{ vmid: '101' }, {}]), {
    ok: false,
    problem: 'vmid of row 2: is missing or unreadable',
  });
});

const NODE = { type: 'node', node: 'pve1', status: 'online', maxmem: 8, mem: 1, uptime: 5 };
const GUEST = {
  type: 'lxc',
  node: 'pve1',
  vmid: 101,
  name: 'web',
  status: 'running',
  tags: 'a',
  mem: 1,
  disk: 1,
};
const STORE = {
  type: 'storage',
  node: 'pve1',
  storage: 'local',
  status: 'available',
  shared: 0,
  content: 'images',
  maxdisk: 9,
  disk: 1,
};

function resources(...entries: readonly unknown[]) {
  return resourcesFrom(read(schemas.ResourcesReply, entries).data);
}

test('a storage of 16 EiB has an unknown size, and does not affect the other resources', () => {
  const { nodes, guests, storages } = resources(
    NODE,
    { ...STORE, storage: 's3', maxdisk: EIB },
    GUEST,
    STORE,
  );
  assert.deepEqual([nodes.length, guests.length], [1, 1]);
  assert.deepEqual(
    storages.map(({ storage, active, total }) => [storage, active, total]),
    [
      ['s3', true, null],
      ['local', true, 9],
    ],
  );
});

test('a malformed storage is either read or reported, and does not affect the other resources', () => {
  const plain = read(schemas.ResourcesReply, [NODE, GUEST, STORE]).data;
  for (const odd of spoiled(STORE)) {
    const { data, skipped } = read(schemas.ResourcesReply, [NODE, GUEST, STORE, odd]);
    assert.deepEqual([data.slice(0, 3), data.length + skipped.length], [plain, 4], JSON.stringify(odd));
  }
});

test('an unreadable guest or node is not treated as absent', () => {
  for (const odd of [
    { ...GUEST, vmid: null },
    { ...GUEST, node: null },
    { ...GUEST, type: null },
    { ...NODE, node: null },
  ])
    assert.equal(readReply(schemas.ResourcesReply, [NODE, GUEST, odd]).ok, false, JSON.stringify(odd));
});

test('a storage with unknown status on an online node is inactive only if the node reports other storages', () => {
  const active = (...entries: readonly unknown[]): boolean[] =>
    resources(...entries).storages.map((storage) => storage.active);
  const unknown = { ...STORE, status: 'unknown', maxdisk: undefined, disk: undefined };
  const nas = { ...unknown, storage: 'nas' };
  assert.deepEqual(active(NODE, unknown, nas), [true, true], 'its pvestatd waits for a share');
  assert.deepEqual(active(NODE, STORE, nas), [true, false]);
  assert.deepEqual(active({ ...NODE, status: 'offline' }, unknown, nas), [false, false]);
});

test('an unreadable cluster entry does not make the node stand-alone', () => {
  const node = { type: 'node', name: 'pve1', online: 1, local: 1 };
  const view = (cluster: unknown) => endpointViewFrom('x', schemas.ClusterStatusReply.parse([cluster, node]));
  assert.equal(view({ type: 'cluster', name: 'home', quorate: '1' }).standalone, false);
  assert.throws(() => view({ type: 'cluster', name: 'home', quorate: {} }));
  assert.throws(() => view({ name: 'home', quorate: 1 }));
});

test('a malformed task field is read from the UPID, and a malformed UPID makes the list unusable', () => {
  const entry = (task: Entry) => taskEntries(schemas.TasksReply.parse([task]), 'root@pam')[0];
  const plain = { upid: UPID, starttime: 1_795_162_109, endtime: 1_795_162_120, status: 'OK' };
  const { startedAt } = entry({ upid: UPID }) ?? {};
  assert.ok(startedAt !== undefined);
  for (const odd of ODD.filter((each) => typeof each !== 'number'))
    assert.equal(entry({ ...plain, starttime: odd })?.startedAt, startedAt);
  assert.equal(entry({ ...plain, endtime: null })?.exitstatus, 'OK', 'the task has ended');
  assert.equal(
    entry({ ...plain, endtime: null, status: 'RUNNING' })?.endedAt,
    null,
    'the task is still running',
  );
  assert.throws(() => schemas.TasksReply.parse([plain, { ...plain, upid: 'UPID:' }]));
});

test('an HA entry without a state counts as started', () => {
  const [entry] = schemas.HaResourcesReply.parse([{ sid: 'ct:101', state: null, comment: 1 }]);
  assert.deepEqual([entry?.state, entry?.group, entry?.comment], ['started', undefined, '1']);
  assert.throws(() => schemas.HaResourcesReply.parse([{ sid: null }]));
});

test('an unreadable onboot is not treated as unset', () => {
  assert.throws(() => schemas.ConfigReply.parse({ onboot: {} }));
  assert.ok(configFacts(configFromReply(schemas.ConfigReply.parse({ onboot: 'yes', new: {} }))).onboot);
});

test('a backup with an unreadable time, size, protection or verification is skipped and reported', () => {
  const backup = { volid: 'nas:backup/vzdump-lxc-101-x.tar', subtype: 'lxc', vmid: 101, ctime: 9, size: 5 };
  for (const [key, odd] of Object.entries({
    ctime: -1,
    size: EIB,
    protected: {},
    verification: { state: null },
  })) {
    const { data, skipped } = read(schemas.ContentReply, [backup, { ...backup, [key]: odd }]);
    assert.equal(backupViews({ cluster: 'home', storage: 'nas' }, data).length, 1, key);
    assert.match(skipped.join(), new RegExp(`^${key}\\S* of ${backup.volid}: `));
  }
});
