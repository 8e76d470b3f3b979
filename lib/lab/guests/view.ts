import { crmState } from '../cluster/ha-service.ts';
import { majorOf, hasIdentities } from '../release.ts';
import type { World } from '../world.ts';
import { parseConfig, parseProperties, sizeMiB } from './config.ts';
import { cpusOf } from './hardware.ts';
import { identityIn } from './identities.ts';
import { KINDS, nameOf } from './kind.ts';
import { loadFigures, zfsPoolOf } from './load.ts';
import { bootDisk } from './vm/vm-disks.ts';

const MIB = 1_048_576;

/** A guest's figures in lists, in status/current and in cluster/resources. */
export interface GuestFigures {
  readonly status: 'running' | 'stopped';
  readonly name: string;
  readonly vmid: number;
  readonly uptime: number;
  readonly cpu: number;
  readonly mem: number;
  readonly maxmem: number;
  readonly disk: number;
  readonly maxdisk: number;
  readonly netin: number;
  readonly netout: number;
  readonly diskread: number;
  readonly diskwrite: number;
  readonly cores: number;
  readonly pid: number | undefined;
  readonly tags: string | undefined;
  readonly lock: string | undefined;
  readonly template: boolean;
  readonly maxswap: number;
}

export function guestFigures(world: World, node: string, vmid: number): GuestFigures {
  const config = parseConfig(world.cfs.read(node, vmid) ?? '');
  const { values } = config;
  const kind = world.guests.kindOf(vmid);
  const copy = world.guests.copy(node, vmid);
  const root = parseProperties(values.get('rootfs') ?? bootDisk(config)?.[1] ?? '');
  const size = sizeMiB(root.get('size')) * MIB;
  const uptime = copy === undefined ? 0 : Math.floor((world.core.now() - copy.startedAt) / 1000);
  const running = copy !== undefined;
  const cores =
    Number(values.get('cores') ?? (kind === 'lxc' ? '2' : '1')) * Number(values.get('sockets') ?? '1');
  const load = loadFigures(world, copy);
  const maxmem = Number(values.get('memory') ?? '512') * MIB;
  // The node cannot see how much of its disk a VM uses.
  const disk = running && kind === 'lxc' ? Math.round((copy.disk?.content.usedMiB ?? 0) * MIB) : 0;
  const limit = Math.floor(size) * (kind === 'lxc' && copy?.disk?.content.isUseAssumed === true ? 2 : 1);
  const pool = zfsPoolOf(world, copy);
  return {
    status: running ? 'running' : 'stopped',
    name: nameOf(kind, vmid, values),
    vmid,
    uptime,
    cpu: running ? Math.max(load.cores / cores, 0.001) : 0,
    // From its node's point of view, a VM uses all its configured memory.
    mem: load.isOutOfMemory ? maxmem : (copy?.memoryMiB ?? 0) * MIB,
    maxmem,
    disk,
    // A dataset's size is its own use and the free space of its pool, up to its limit.
    maxdisk:
      pool === undefined ? limit : Math.min(limit || Infinity, disk + world.storages.usage(pool, node).avail),
    netin: running ? 70 * uptime + load.received : 0,
    netout: running ? 516 : 0,
    diskread: load.read,
    diskwrite: load.written,
    cores,
    pid: copy?.pid,
    tags: values.get('tags'),
    lock: values.get('lock'),
    template: values.get('template') === '1',
    maxswap: Number(values.get('swap') ?? '512') * MIB,
  };
}

/** The fraction of time that a guest waited for resources. Added in version 9. */
export const NO_PRESSURE = Object.fromEntries(
  ['cpu', 'io', 'memory'].flatMap((what) => ['some', 'full'].map((how) => [`pressure${what}${how}`, '0.00'])),
);

/** An entry of …/lxc. status/current adds `ha`. */
export function guestStatus(world: World, node: string, vmid: number): Record<string, unknown> {
  const { cores, pid, tags, lock, template, ...rest } = guestFigures(world, node, vmid);
  return {
    ...rest,
    ...(majorOf(world) < 9 || pid === undefined ? {} : NO_PRESSURE),
    type: 'lxc',
    cpus: cores,
    swap: 0,
    ...(pid === undefined ? {} : { pid }),
    ...(tags === undefined ? {} : { tags }),
    ...(lock === undefined ? {} : { lock }),
    ...(template ? { template: 1 } : {}),
  };
}

/**
 * An entry of /cluster/resources, from the last report about the guest. The lock, tags and HA state come from the
 * cluster's files, so they are always up to date (PVE's source).
 */
export function guestResource(
  world: World,
  viewer: string,
  node: string,
  vmid: number,
): Record<string, unknown> {
  const ofContainer = world.cfs.read(node, vmid, 'lxc');
  const kind = ofContainer === null ? 'qemu' : 'lxc';
  const config = parseConfig(ofContainer ?? world.cfs.read(node, vmid, kind) ?? '');
  const { values } = config;
  const managed = world.ha.resources.get(`${KINDS[kind].ha}:${vmid}`);
  const pool = world.attached.pools.get(vmid);
  const row: Record<string, unknown> = Object.assign({ status: 'unknown' }, world.statd.shown(viewer, vmid));
  for (const key of ['tags', 'lock']) if (values.has(key)) row[key] = values.get(key);
  if (values.has('meta') && hasIdentities(world, viewer)) Object.assign(row, identityIn(config));
  if (pool !== undefined) row['pool'] = pool;
  if (managed !== undefined) row['hastate'] = crmState(world, managed) ?? managed.state;
  return Object.assign(row, { id: `${kind}/${vmid}`, type: kind, vmid, node });
}

export function nodeUsage(
  world: World,
  name: string,
): Record<'cpu' | 'maxcpu' | 'mem' | 'maxmem' | 'disk' | 'maxdisk' | 'uptime', number> {
  const node = world.nodes.get(name);
  const guests = world.guests.copies().filter((copy) => copy.node === name);
  const mem = Math.min(
    node.memoryBytes,
    (1024 + (world.spec.cacheMiB ?? 0)) * MIB + guests.reduce((sum, copy) => sum + copy.memoryMiB * MIB, 0),
  );
  return {
    cpu: 0.05,
    maxcpu: cpusOf(world, name),
    mem,
    maxmem: node.memoryBytes,
    disk: 9_285_632,
    maxdisk: 16_729_894_912,
    uptime: Math.floor((world.core.now() - node.bootedAt) / 1000),
  };
}
