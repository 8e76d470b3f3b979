import type { StorageSpec } from '../../spec.ts';
import { mountOfContainer } from '../../storage/hung-mounts.ts';
import { isDirectory, isPbs, isShared, allowsContent } from '../../storage/types.ts';
import type { World } from '../../world.ts';
import type { Caller } from '../access/auth.ts';
import { parameterError, ApiError } from '../http.ts';
import { splitList } from '../params.ts';
import type { Call, Route } from '../route.ts';

export const READ = ['/storage/{storage}', 'Datastore.Audit', 'Datastore.AllocateSpace'] as const;

export const storageRoutes: readonly Route[] = [
  { endpoint: 'GET /storage', answer: definitions },
  { endpoint: 'POST /storage', demands: ['/storage', 'Datastore.Allocate'], answer: create },
  { endpoint: 'GET /nodes/{node}/storage', answer: list },
  { endpoint: 'GET /nodes/{node}/storage/{storage}/status', demands: READ, answer: status },
];

/** The storages that an API worker accesses before it responds (Proxmox's source). */
export function accessedStorages(endpoint: string, { world, node, params }: Call): string[] | 'all' {
  if (endpoint.endsWith('{storage}/status')) return 'all';
  if (/lxc\/\{vmid\}\/(status\/current|interfaces)$|^PUT .*lxc\/\{vmid\}\/config$/.test(endpoint))
    return [mountOfContainer(Number(params.must('vmid')))];
  if (endpoint === 'GET /nodes/{node}/storage') {
    const wanted = splitList(params.text('content') ?? '');
    if (wanted.length === 0) return 'all';
    return world.storages
      .on(node)
      .flatMap((storage) => (wanted.some((type) => allowsContent(storage, type)) ? storage.id : []));
  }
  if (!/\/content|\/extractconfig$|^POST .*\/(lxc|qemu)$/.test(endpoint)) return [];
  return ['storage', 'volume', 'ostemplate', 'archive'].flatMap(
    (key) => params.text(key)?.split(':')[0] ?? [],
  );
}

/** How long slow shares delay a call. One about a single file is assumed to take a tenth of a listing. */
export function delayOf(endpoint: string, { world, params }: Call, accessed: string[] | 'all'): number {
  let ms = 0;
  for (const [id, { listingMs = 0, statusMs = 0 }] of world.storages.hung.delays) {
    if (accessed !== 'all' && !accessed.includes(id)) continue;
    if (/\/(storage|status)$/.test(endpoint)) ms += statusMs;
    else ms += params.text('content') === 'backup' ? listingMs : listingMs / 10;
  }
  return ms;
}

function readable(caller: Caller, id: string): boolean {
  return caller.mayAny(`/storage/${id}`, ['Datastore.Audit', 'Datastore.AllocateSpace']);
}

/** Only directories. One below another storage has the size of that file system. */
function create({ world, params }: Call): unknown {
  const [id, type, path] = [params.must('storage'), params.must('type'), params.must('path')];
  if (world.storages.find(id) !== undefined)
    throw new ApiError(500, `create storage failed: storage ID '${id}' already defined`);
  const nodes = params.text('nodes');
  const { sizeMiB, sizeMiBOn } =
    world.storages.all().find((outer) => path.startsWith(`${outer.path}/`)) ?? {};
  world.storages.add({
    id,
    type,
    path,
    content: splitList(params.text('content') ?? ''),
    ...(nodes === undefined ? {} : { nodes: splitList(nodes) }),
    ...(sizeMiB === undefined ? {} : { sizeMiB }),
    sizeMiBOn,
  });
  world.core.event(`storage ${id}: created`);
  return { storage: id, type };
}

function definitions({ world, caller, params }: Call): unknown {
  const type = params.text('type');
  return world.storages
    .all()
    .filter(
      (storage) => readable(caller, storage.id) && (type === undefined || type === (storage.type ?? 'dir')),
    )
    .map(definition);
}

function definition(storage: StorageSpec): Record<string, unknown> {
  const pbs = { datastore: storage.export ?? storage.id, server: `${storage.id}.lab`, username: 'pve@pbs' };
  const type = storage.type ?? 'dir';
  return {
    ...(storage.isMountPoint === true ? { is_mountpoint: 'yes' } : {}),
    storage: storage.id,
    type,
    ...(isDirectory(storage) ? { path: storage.path } : {}),
    ...(isPbs(storage) ? pbs : {}),
    ...(storage.sparse === true ? { sparse: 1 } : {}),
    ...(storage.server === undefined ? {} : { server: storage.server }),
    ...(type === 'nfs' && storage.export !== undefined ? { export: `/${storage.export}` } : {}),
    ...(storage.namespace === undefined ? {} : { namespace: storage.namespace }),
    ...(storage.encryptionKey === undefined ? {} : { 'encryption-key': storage.encryptionKey }),
    ...(storage.maxProtected === undefined ? {} : { 'max-protected-backups': storage.maxProtected }),
    content: storage.content.join(','),
    ...(isShared(storage) ? { shared: 1 } : { priority: 0 }),
    ...(storage.nodes === undefined ? {} : { nodes: storage.nodes.join(',') }),
    'prune-backups': storage.pruneBackups ?? 'keep-all=1',
    digest: 'da39a3ee5e6b4b0d3255bfef95601890afd80709',
  };
}

function entry(world: World, storage: StorageSpec, node: string): Record<string, unknown> {
  const usage = world.storages.usage(storage, node);
  return {
    type: storage.type ?? 'dir',
    content: storage.content.join(','),
    shared: isShared(storage) ? 1 : 0,
    enabled: 1,
    ...(world.storages.lostSince(storage.id, node) === null
      ? { active: 1, ...usage }
      : { active: 0, total: 0, used: 0, avail: 0 }),
  };
}

function list({ world, caller, node, params }: Call): unknown {
  const wanted = splitList(params.text('content') ?? '');
  const only = params.text('storage');
  return world.storages
    .on(node)
    .filter((storage) => readable(caller, storage.id))
    .filter((storage) => only === undefined || storage.id === only)
    .filter((storage) => wanted.length === 0 || wanted.some((type) => allowsContent(storage, type)))
    .map((storage) => {
      const { total, used } = world.storages.usage(storage, node);
      const away = world.storages.lostSince(storage.id, node) !== null;
      return {
        storage: storage.id,
        ...entry(world, storage, node),
        ...(away ? {} : { used_fraction: used / total }),
      };
    });
}

async function status({ world, node, params }: Call): Promise<unknown> {
  const storage = world.storages.find(params.must('storage'));
  if (storage === undefined) throw parameterError({ storage: 'No such storage.' });
  await world.storages.awaitSilentServers(node);
  if (storage.nodes !== undefined && !storage.nodes.includes(node))
    return {
      type: storage.type ?? 'dir',
      content: storage.content.join(','),
      shared: isShared(storage) ? 1 : 0,
      enabled: 0,
      active: 0,
      total: 0,
      used: 0,
      avail: 0,
    };
  return entry(world, storage, node);
}
