import { hasAddress } from '../cluster/addresses.ts';
import { reportOf } from '../cluster/reachability.ts';
import { guestResource, nodeUsage } from '../guests/view.ts';
import { majorOf, versionReply } from '../release.ts';
import { isShared } from '../storage/types.ts';
import type { World } from '../world.ts';
import { parameterError } from './http.ts';
import type { Call, Route } from './route.ts';
import { taskEntry, visibleTasks } from './tasks.ts';

/** How long a storage is still listed as available after the nodes stop reporting it. */
const STATUS_TTL_MS = 300_000;

export const clusterRoutes: readonly Route[] = [
  { endpoint: 'GET /version', answer: ({ world }) => versionReply(world) },
  { endpoint: 'GET /cluster/status', demands: ['/', 'Sys.Audit'], answer: clusterStatus },
  { endpoint: 'GET /cluster/resources', answer: resources },
  { endpoint: 'GET /cluster/tasks', answer: clusterTasks },
  { endpoint: 'GET /cluster/nextid', answer: nextId },
  { endpoint: 'GET /nodes', answer: nodeList },
];

function clusterStatus({ world, node: viewer }: Call): unknown {
  const { nodes, spec } = world;
  const { lastMembers } = nodes.get(viewer);
  const online = lastMembers ?? nodes.onlineFor(viewer);
  const entries = nodes.all().map((node) => ({
    id: `node/${node.name}`,
    name: node.name,
    type: 'node',
    // Optional in the schema: a node whose name can't be resolved has none.
    ...(node.ip === '' || !hasAddress(world, viewer, node.name) ? {} : { ip: node.ip }),
    nodeid: node.nodeid,
    online: online.has(node.name) ? 1 : 0,
    local: node.name === viewer ? 1 : 0,
    level: '',
  }));
  if (spec.cluster === null || nodes.standalone) return entries;
  const cluster = {
    id: 'cluster',
    type: 'cluster',
    name: spec.cluster,
    nodes: entries.length,
    quorate: lastMembers !== undefined || nodes.reportsQuorum(viewer) ? 1 : 0,
    version: entries.length,
  };
  return [cluster, ...entries];
}

function resources({ world, caller, node: viewer, params }: Call): unknown {
  const type = params.text('type');
  const wanted = (kind: string): boolean => type === undefined || type === kind;
  const list: unknown[] = [];
  if (wanted('vm'))
    for (const { vmid, node } of world.cfs.all().toSorted((a, b) => a.vmid - b.vmid))
      if (caller.may(`/vms/${vmid}`, 'VM.Audit') && !world.cfs.takeGap(vmid))
        list.push(guestResource(world, viewer, node, vmid));
  if (wanted('node'))
    for (const node of world.nodes.all()) {
      const audit = caller.may(`/nodes/${node.name}`, 'Sys.Audit');
      list.push({
        'cgroup-mode': 2,
        ...(majorOf(world) < 9 || world.nodes.standalone
          ? {}
          : { hastate: world.nodes.onlineFor(viewer).has(node.name) ? 'online' : 'unknown' }),
        ...nodeEntry(world, viewer, node.name, audit),
      });
    }
  if (wanted('storage'))
    list.push(...storageResources(world, viewer, (id) => caller.may(`/storage/${id}`, 'Datastore.Audit')));
  if (wanted('sdn') && caller.mayAny('/sdn/zones/localnetwork', ['SDN.Audit', 'SDN.Use', 'SDN.Allocate']))
    list.push(...world.nodes.all().map(({ name }) => zoneEntry(world, name)));
  return list;
}

/** The zone that every node has: called `network` since 9, `sdn` before. */
function zoneEntry(world: World, node: string): Record<string, string> {
  const zone = { node, status: 'ok' };
  return majorOf(world) < 9
    ? { ...zone, id: `sdn/${node}/localnetwork`, type: 'sdn', sdn: 'localnetwork' }
    : {
        ...zone,
        id: `network/${node}/zone/localnetwork`,
        type: 'network',
        network: 'localnetwork',
        'network-type': 'zone',
      };
}

function storageResources(world: World, viewer: string, visible: (id: string) => boolean): unknown[] {
  return world.storages
    .all()
    .filter((storage) => visible(storage.id))
    .flatMap((storage) =>
      world.nodes
        .all()
        .filter((node) => storage.nodes === undefined || storage.nodes.includes(node.name))
        .map((node) => {
          const base = {
            id: `storage/${node.name}/${storage.id}`,
            type: 'storage',
            node: node.name,
            storage: storage.id,
            plugintype: storage.type ?? 'dir',
            content: storage.content.join(','),
            shared: isShared(storage) ? 1 : 0,
          };
          const lost = world.storages.lostSince(storage.id, node.name);
          const forgotten = lost !== null && world.core.since(lost) > STATUS_TTL_MS;
          if (forgotten || reportOf(world, viewer, node.name) === 'none')
            return { ...base, status: 'unknown' };
          const usage = world.storages.usage(storage, node.name);
          return { ...base, status: 'available', disk: usage.used, maxdisk: usage.total };
        }),
    );
}

/** A node as GET /nodes and /cluster/resources list it. */
function nodeEntry(world: World, viewer: string, name: string, audit: boolean): Record<string, unknown> {
  const base = { id: `node/${name}`, type: 'node', node: name };
  const online = world.nodes.onlineFor(viewer).has(name);
  const report = reportOf(world, viewer, name);
  const status = online ? (report === 'none' ? 'unknown' : 'online') : 'offline';
  if (!audit) return { ...base, level: '', status };
  if (report === 'none') return { ...base, status };
  const usage = nodeUsage(world, name);
  const limits = { level: '', maxcpu: usage.maxcpu, maxmem: usage.maxmem, maxdisk: usage.maxdisk };
  if (!online) return { ...base, status, ...limits };
  return {
    ...base,
    status,
    ...limits,
    cpu: usage.cpu,
    mem: world.statd.memoryOf(name),
    disk: usage.disk,
    uptime: usage.uptime - Math.floor((world.storages.hung.stalledMs(name) ?? 0) / 1000),
  };
}

function nodeList({ world, caller, node: viewer }: Call): unknown {
  return world.nodes.all().map((node) => ({
    ...nodeEntry(world, viewer, node.name, caller.may(`/nodes/${node.name}`, 'Sys.Audit')),
    ssl_fingerprint: fingerprintOf(world, node.name),
  }));
}

/** A synthetic fingerprint for nodes whose certificate is unknown: stable, and different for every node. */
function fingerprintOf(world: World, name: string): string {
  const known = world.spec.nodes.find((node) => node.name === name)?.fingerprint;
  if (known !== undefined) return known;
  const bytes = Array.from(
    { length: 32 },
    (_, index) =>
      (name.charCodeAt(index % name.length) * (index + 7) + world.nodes.get(name).replacements) % 256,
  );
  return bytes.map((byte) => byte.toString(16).toUpperCase().padStart(2, '0')).join(':');
}

function clusterTasks({ world, caller, node: viewer }: Call): unknown {
  const online = world.nodes.onlineFor(viewer);
  const listed = new Map<string, number>();
  // The list is in the memory of pmxcfs, so a node that has booted lacks those of absent nodes (Proxmox's source).
  const { bootedAt } = world.nodes.get(viewer);
  const isKnown = (node: string): boolean =>
    online.has(node) || (world.nodes.get(node).silentSince ?? Infinity) >= bootedAt;
  return visibleTasks(world, caller)
    .filter((task) => {
      if (!isKnown(task.node)) return false;
      // Each node keeps its running tasks, and 25 finished ones (Proxmox's source).
      if (world.tasks.isRunning(task)) return true;
      const count = (listed.get(task.node) ?? 0) + 1;
      listed.set(task.node, count);
      return count <= 25;
    })
    .map((task) => {
      // For a task whose node failed, the other nodes keep showing the state from when it started.
      if (task.exitstatus === 'unexpected status' && !online.has(task.node)) return taskEntry(task, true);
      const running = world.tasks.isRunning(task);
      return { ...taskEntry(task, running), saved: running ? '0' : '1' };
    });
}

function nextId({ world, params }: Call): unknown {
  const wanted = params.integer('vmid');
  if (wanted !== undefined) {
    if (world.cfs.find(wanted) !== null) throw parameterError({ vmid: `VM ${wanted} already exists` });
    return String(wanted);
  }
  const taken = new Set(world.cfs.all().map((guest) => guest.vmid));
  let free = 100;
  while (taken.has(free)) free += 1;
  return String(free);
}
