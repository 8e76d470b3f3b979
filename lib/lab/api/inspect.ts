/**
 * The cluster's settings: clocks, votes, replication. Unmeasured except for a stand-alone node's response to
 * config/nodes. The rest follows the API schema or, where that is unspecific (qdevice, replication), Proxmox's source.
 */

import { digestOf, parseConfig } from '../guests/config.ts';
import { tagOptions } from '../guests/tags.ts';
import { versionReply } from '../release.ts';
import { replicationJobs, type ReplicationJob } from '../storage/replication.ts';
import { ApiError } from './http.ts';
import type { Call, Route } from './route.ts';

const AUDIT = ['/', 'Sys.Audit'] as const;

export const inspectRoutes: readonly Route[] = [
  { endpoint: 'GET /nodes/{node}/time', demands: ['/nodes/{node}', 'Sys.Audit'], answer: time },
  { endpoint: 'GET /nodes/{node}/version', answer: version },
  { endpoint: 'GET /nodes/{node}/vzdump/defaults', answer: vzdumpDefaults },
  ...['lxc', 'qemu'].map((kind): Route => ({
    endpoint: `GET /nodes/{node}/${kind}/{vmid}/snapshot`,
    demands: ['/vms/{vmid}', 'VM.Audit'],
    answer: snapshots,
  })),
  { endpoint: 'GET /cluster/config/nodes', demands: AUDIT, answer: configNodes },
  { endpoint: 'GET /cluster/config/qdevice', demands: AUDIT, answer: qdevice },
  { endpoint: 'GET /cluster/replication', answer: replication },
  { endpoint: 'GET /nodes/{node}/replication', answer: replicationStatus },
  {
    endpoint: 'GET /cluster/options',
    answer: ({ world, caller }) => ({ ...tagOptions(world, caller), ...world.spec.policies }),
  },
];

function time({ world, node }: Call): unknown {
  const offset = world.spec.nodes.find((nodeSpec) => nodeSpec.name === node)?.clockOffsetSeconds ?? 0;
  const now = world.core.seconds() + offset;
  return { timezone: world.spec.zone ?? 'UTC', time: now, localtime: now };
}

/**
 * The snapshots in a guest's config, with the current state as the last entry (`snapstate` is from Proxmox's source).
 */
function snapshots({ world, node, params }: Call): unknown {
  const text = world.cfs.read(node, params.vmid()) ?? '';
  const config = parseConfig(text);
  const taken = [...(config.snapshots ?? [])].map(([name, { description, values }]) => ({
    name,
    description,
    snaptime: Number(values.get('snaptime') ?? 0),
    snapstate: values.get('snapstate'),
  }));
  const running = world.guests.copy(node, params.vmid()) === undefined ? 0 : 1;
  const parent = config.values.get('parent');
  return [
    ...taken,
    { name: 'current', description: 'You are here!', digest: digestOf(text), running, parent },
  ];
}

/**
 * The vzdump defaults from /etc/vzdump.conf and the storage, plus only those values that appear in every recorded
 * response (9.1).
 */
function vzdumpDefaults({ world, node, caller, params }: Call): unknown {
  const storage = params.text('storage') ?? 'local';
  const path = `/storage/${storage}`;
  if (!caller.mayAny(path, ['Datastore.Audit', 'Datastore.AllocateSpace']))
    throw new ApiError(403, `Permission check failed (${path}, Datastore.Audit|Datastore.AllocateSpace)`);
  const { pruneBackups = 'keep-all=1' } = world.storages.demand(storage, node);
  const { excludePath: paths, tmpdir, hook } = world.spec.nodes.find(({ name }) => name === node) ?? {};
  return {
    storage,
    mode: 'snapshot',
    stdexcludes: 1,
    'prune-backups': pruneBackups,
    ...(paths === undefined ? {} : { 'exclude-path': paths }),
    ...(tmpdir === undefined || !caller.may(`/nodes/${node}`, 'Sys.Audit') ? {} : { tmpdir }),
    ...(hook === undefined || !caller.may(`/nodes/${node}`, 'Sys.Audit') ? {} : { script: hook.script }),
  };
}

function version({ world, node }: Call): unknown {
  return versionReply(world, world.spec.nodes.find((nodeSpec) => nodeSpec.name === node)?.version);
}

function configNodes({ world }: Call): unknown {
  if (world.nodes.standalone) return [];
  return world.nodes.all().map(({ name, nodeid, ip }) => ({
    name,
    node: name,
    nodeid: String(nodeid),
    quorum_votes: String(world.spec.nodes.find((node) => node.name === name)?.votes ?? 1),
    ring0_addr: ip,
  }));
}

/** The status that the node's corosync-qdevice reports; empty if the daemon is not running. */
function qdevice({ world, node }: Call): unknown {
  const device = world.spec.qdevice;
  if (device === undefined || !world.nodes.hearsDevice(node)) return {};
  return {
    Algorithm: 'Fifty-Fifty split',
    Model: 'Net',
    'QNetd host': `${device.host}:5403`,
    State: world.nodes.device === 'away' ? 'Connect failed' : 'Connected',
    'Tie-breaker': 'Node with lowest node ID',
  };
}

/** Lists the replication jobs of those guests that the caller may see. */
function replication({ world, caller }: Call): ReplicationJob[] {
  return replicationJobs(world).filter(({ guest }) => caller.may(`/vms/${guest}`, 'VM.Audit'));
}

/** Only a job's source node lists the job. Proxmox locks the cluster's job file to do so, which requires quorum. */
function replicationStatus(call: Call): unknown {
  const { world, node } = call;
  if (!world.nodes.quorate(node))
    throw new ApiError(500, "cfs-lock 'file-replication_cfg' error: no quorum!");
  return replication(call)
    .filter(({ source }) => source === node)
    .map((job) => {
      const hasRun = world.spec.replicas?.includes(job.guest) === true;
      const last = hasRun ? world.core.seconds() - (world.core.seconds() % 1800) : 0;
      return {
        ...job,
        vmtype: world.spec.vms?.some(({ vmid }) => vmid === job.guest) === true ? 'qemu' : 'lxc',
        last_sync: last,
        last_try: last,
        next_sync: last + 1800,
        fail_count: 0,
        ...(hasRun ? { duration: 1.5 } : {}),
      };
    });
}
