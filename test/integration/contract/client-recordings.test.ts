/** Checks that the client's schemas can read every recorded reply of a real PVE to a call that the client makes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { volumeBytes } from '../../../lib/model/cluster/guest-config.ts';
import { backupViews, taskEntries } from '../../../lib/pve/replies/guest.ts';
import * as inspect from '../../../lib/pve/replies/inspect-schemas.ts';
import { configFacts, configFromReply } from '../../../lib/pve/replies/parse.ts';
import * as schemas from '../../../lib/pve/replies/schemas.ts';
import { storageDefinitionsReply } from '../../../lib/pve/replies/storage-schema.ts';
import { failureLine } from '../../../lib/pve/replies/task-log.ts';
import { parseUpid } from '../../../lib/pve/replies/upid.ts';
import { AclReply, PoolsReply } from '../../../lib/pve/resources/accounts.ts';
import { endpointViewFrom, resourcesFrom } from '../../../lib/pve/resources/cluster.ts';
import { bridgesFrom } from '../../../lib/pve/resources/cluster.ts';
import { ignoresEntries } from '../../../lib/pve/resources/ha.ts';
import { AgentInterfacesReply, InterfacesReply, NodesReply } from '../../../lib/pve/resources/survey.ts';
import { OptionsReply } from '../../../lib/pve/resources/tags.ts';
import { createdArchive } from '../../../lib/pve/task.ts';
import { count } from '../../support/contract/count.ts';
import { replies } from './recordings.ts';
import { pathsInSources } from './seen-calls.ts';

const WithData = z.looseObject({ data: z.unknown() });

/** Reads a reply as the client does, by path. Throws if the client can't read it. */
const READERS: readonly (readonly [RegExp, (data: unknown) => void])[] = [
  [/^\/nodes$/, (data) => NodesReply.parse(data)],
  [/^\/nodes\/[^/]+\/lxc\/\d+\/interfaces$/, (data) => InterfacesReply.parse(data)],
  [/^\/nodes\/[^/]+\/qemu\/\d+\/agent\/network-get-interfaces$/, (data) => AgentInterfacesReply.parse(data)],
  [/^\/version$/, (data) => schemas.VersionReply.parse(data)],
  [
    /^\/cluster\/status$/,
    (data) => {
      const view = endpointViewFrom('https://x:8006', schemas.ClusterStatusReply.parse(data));
      assert(view.node !== null && view.online.includes(view.node));
    },
  ],
  [
    /^\/cluster\/resources$/,
    (data) => {
      const { nodes, guests, storages } = resourcesFrom(schemas.ResourcesReply.parse(data));
      for (const guest of guests) assert(guest.vmid >= 100 && guest.node !== '');
      const known = z
        .array(z.looseObject({ type: z.string() }))
        .parse(data)
        .filter(({ type }) => !['sdn', 'network', 'pool'].includes(type));
      assert.equal(nodes.length + guests.length + storages.length, known.length);
    },
  ],
  [/^\/nodes\/[^/]+\/status$/, (data) => schemas.NodeStatusReply.parse(data)],
  [/^\/nodes\/[^/]+\/network$/, (data) => assert(bridgesFrom(schemas.NetworkReply.parse(data)).length > 0)],
  [
    /^\/nodes\/[^/]+\/netstat$/,
    (data) => schemas.NetstatReply.parse(data).forEach(({ vmid }) => assert(vmid >= 100)),
  ],
  [
    /^\/nodes\/[^/]+\/lxc\/\d+\/config$/,
    (data) => {
      const facts = configFacts(configFromReply(schemas.ConfigReply.parse(data)));
      // While a guest is being created, its config has nothing but a lock.
      if (z.looseObject({ lock: z.literal('create') }).safeParse(data).success) return;
      assert((facts.memMax ?? 0) > 0 && volumeBytes(facts.config) !== null);
      for (const mac of facts.macs) assert.match(mac, /^([0-9A-F]{2}:){5}[0-9A-F]{2}$/);
    },
  ],
  [
    /^\/nodes\/[^/]+\/(?:lxc|qemu)\/\d+\/status\/current$/,
    (data) => assert.match(schemas.GuestStatusReply.parse(data).status, /^\w+$/),
  ],
  [/^\/nodes\/[^/]+\/qemu\/\d+\/config$/, (data) => configFromReply(schemas.ConfigReply.parse(data))],
  [/^\/nodes\/[^/]+\/(?:lxc|qemu)\/\d+\/snapshot$/, (data) => inspect.SnapshotsReply.parse(data)],
  [/^\/nodes\/[^/]+\/storage\/[^/]+\/status$/, (data) => schemas.StorageStatusReply.parse(data)],
  [/^\/nodes\/[^/]+\/storage$/, (data) => schemas.StorageStatusesReply.parse(data)],
  [
    /^\/nodes\/[^/]+\/config$/,
    (data) => assert(inspect.NodeConfigReply.parse(data)['startall-onboot-delay'] >= 0),
  ],
  [/^\/access\/permissions$/, (data) => schemas.PermissionsReply.parse(data)],
  [/^\/access\/users$/, (data) => inspect.UsersReply.parse(data)],
  [/^\/access\/acl$/, (data) => assert(AclReply.parse(data).some(({ propagate }) => !propagate))],
  [/^\/pools$/, (data) => assert.equal(PoolsReply.parse(data).length, 1)],
  [/^\/cluster\/ha\/resources$/, (data) => schemas.HaResourcesReply.parse(data)],
  [/^\/cluster\/ha\/rules$/, (data) => schemas.HaRulesReply.parse(data)],
  [/^\/cluster\/backup\/[^/]+\/included_volumes$/, (data) => inspect.IncludedVolumesReply.parse(data)],
  [/^\/cluster\/replication$/, (data) => inspect.ReplicationReply.parse(data)],
  [/^\/nodes\/[^/]+\/replication$/, (data) => inspect.ReplicationStatusReply.parse(data)],
  [/^\/cluster\/ha\/groups$/, (data) => schemas.HaGroupsReply.parse(data)],
  [
    /^\/cluster\/ha\/status\/current$/,
    (data) =>
      assert.equal(ignoresEntries(schemas.HaStatusReply.parse(data)), / ignore\b/.test(JSON.stringify(data))),
  ],
  [/^\/cluster\/ha\/status\/manager_status$/, (data) => schemas.HaManagerReply.parse(data)],
  [
    /^\/nodes\/[^/]+\/storage\/[^/]+\/content$/,
    (data) => {
      for (const backup of backupViews(
        { cluster: 'home', storage: 'shared' },
        schemas.ContentReply.parse(data),
      ))
        assert(backup.vmid >= 100 && backup.at > 1_795_000_000_000 && backup.size > 0);
    },
  ],
  [
    /^\/nodes\/[^/]+\/vzdump\/defaults$/,
    (data) => assert.equal(inspect.VzdumpDefaultsReply.parse(data)['exclude-path'], '/var/cache,/tmp/?*'),
  ],
  [/^\/nodes\/[^/]+\/vzdump\/extractconfig$/, (data) => schemas.ExtractedConfigReply.parse(data)],
  [
    /^\/(?:nodes\/[^/]+|cluster)\/tasks$/,
    (data) =>
      taskEntries(schemas.TasksReply.parse(data), 'root@pam').forEach(({ upid }) =>
        assert(parseUpid(upid) !== null, upid),
      ),
  ],
  [/^\/nodes\/[^/]+\/tasks\/[^/]+\/status$/, (data) => schemas.TaskStatusReply.parse(data)],
  [/^\/nodes\/[^/]+\/(?:lxc|qemu)$/, (data) => schemas.NodeGuestsReply.parse(data)],
  [/^\/storage$/, (data) => storageDefinitionsReply().parse(data)],
  [/^\/cluster\/config\/nodes$/, (data) => inspect.ConfigNodesReply.parse(data)],
  [/^\/nodes\/[^/]+\/tasks\/[^/]+\/log$/, (data) => schemas.TaskLogReply.parse(data)],
  [/^\/cluster\/options$/, (data) => OptionsReply.parse(data)],
];

/** Paths that the client only writes to. */
const WRITTEN_ONLY = [
  /^\/nodes\/[^/]+\/storage\/[^/]+\/content\/[^/]+$/,
  /^\/cluster\/ha\/(?:resources|rules)\/[^/]+$/,
  /^\/cluster\/backup\/[^/]+$/,
];

test('parses every recorded reply to a read that the client makes', (t) => {
  let parsed = 0;
  let refused = 0;
  let other = 0;
  const wrong: string[] = [];
  const used = new Set<RegExp>();
  const ours = pathsInSources();
  for (const { where, method, path, status, body } of replies()) {
    const reader = method === 'GET' ? READERS.find(([pattern]) => pattern.test(path)) : undefined;
    if (reader === undefined) {
      other++;
      const read = method === 'GET' && !WRITTEN_ONLY.some((pattern) => pattern.test(path));
      if (read && status === 200 && ours.some(({ matches }) => matches(path)))
        wrong.push(`${where}: the client requests ${path}, but this test has no reader for it`);
    } else if (status !== 200) refused++;
    else
      try {
        reader[1](WithData.parse(body).data);
        used.add(reader[0]);
        parsed++;
      } catch (error) {
        wrong.push(`${where}: ${String(error)}`);
      }
  }
  count(
    t,
    `Client: parsed ${parsed} recorded replies (skipped: ${refused} errors, ${other} replies to writes or unused calls)`,
  );
  const unseen = READERS.filter(([pattern]) => !used.has(pattern)).map(([pattern]) => pattern.source);
  t.diagnostic(`never recorded with success: ${unseen.join(' ')}`);
  assert.deepEqual(wrong, []);
  assert(parsed > 300, `only ${parsed} replies were found`);
});

test('parses every recorded UPID, and takes nothing else for one', (t) => {
  let upids = 0;
  for (const { where, method, status, body } of replies()) {
    if (method === 'GET' || status !== 200) continue;
    const { data } = WithData.parse(body);
    const isUpid = schemas.UpidReply.safeParse(data).success;
    assert.equal(isUpid, typeof data === 'string' && parseUpid(data) !== null, where);
    if (isUpid) upids++;
  }
  count(t, `Client: parsed ${upids} recorded task IDs (UPIDs)`);
  assert(upids > 100);
});

test('finds the cause in every recorded log of a failed task, and the archive in every backup log', (t) => {
  let failed = 0;
  let archives = 0;
  for (const { where, path, status, body } of replies()) {
    if (!path.endsWith('/log') || !path.includes('/tasks/') || status !== 200) continue;
    const reply = schemas.TaskLogReply.parse(WithData.parse(body).data);
    if (!Array.isArray(reply)) continue;
    const log = reply.map(({ t: text }) => text ?? '');
    if (log.some((line) => line.startsWith('TASK ERROR'))) {
      failed++;
      assert(
        !['', 'job errors', null].includes(failureLine(log)) ||
          !log.some((line) => line.startsWith('ERROR:')),
        where,
      );
    }
    const volid = createdArchive(log, 'shared');
    if (volid === null) continue;
    archives++;
    assert.match(
      volid,
      /^shared:backup\/(vzdump-(lxc|qemu)-\d+-\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d\.(tar|vma)(\.\w+)?|ct\/\d+\/[\d-]+T[\d:]+Z)$/,
      where,
    );
  }
  t.diagnostic(`${failed} failed tasks, ${archives} archives`);
  assert(failed > 10 && archives > 10);
});
