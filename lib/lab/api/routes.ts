import { failedLookup, hasAddress } from '../cluster/addresses.ts';
import { reach } from '../cluster/reachability.ts';
import { missingConfig } from '../guests/guests.ts';
import { majorOf, namesIn, schemaOf } from '../release.ts';
import type { World } from '../world.ts';
import { accountRoutes } from './access/accounts.ts';
import type { Caller } from './access/auth.ts';
import { poolRoutes } from './access/pools.ts';
import { clusterRoutes } from './cluster.ts';
import { agentRoutes } from './guests/agent.ts';
import { lxcRoutes } from './guests/lxc.ts';
import { migrateRoutes } from './guests/migrate.ts';
import { qemuRoutes } from './guests/qemu.ts';
import { haRuleRoutes } from './ha-rules.ts';
import { haRoutes } from './ha.ts';
import { hardwareRoutes } from './hardware.ts';
import { ApiError } from './http.ts';
import { inspectRoutes } from './inspect.ts';
import { networkRoutes } from './network.ts';
import { nodeRoutes } from './node.ts';
import { verify } from './params.ts';
import type { Route } from './route.ts';
import { backupJobRoutes } from './storage/backup-jobs.ts';
import { accessedStorages, delayOf, storageRoutes } from './storage/storage.ts';
import { volumeRoutes } from './storage/volumes.ts';
import { vzdumpRoutes } from './storage/vzdump.ts';
import { taskRoutes } from './tasks.ts';

const ROUTES: readonly (Route & { method: string; segments: readonly string[] })[] = [
  ...clusterRoutes,
  ...nodeRoutes,
  ...hardwareRoutes,
  ...networkRoutes,
  ...lxcRoutes,
  ...qemuRoutes,
  ...migrateRoutes,
  ...agentRoutes,
  ...vzdumpRoutes,
  ...storageRoutes,
  ...volumeRoutes,
  ...taskRoutes,
  ...haRoutes,
  ...haRuleRoutes,
  ...inspectRoutes,
  ...backupJobRoutes,
  ...accountRoutes,
  ...poolRoutes,
].map((route) => {
  const [method = '', path = ''] = route.endpoint.split(' ');
  return { ...route, method, segments: path.split('/').filter((part) => part !== '') };
});

interface Match {
  readonly route: Route;
  readonly fromPath: ReadonlyMap<string, string>;
}

/** Most requests repeat an earlier one. */
const matches = new Map<string, Match | null>();

/** Returns the route of a request and the values in its path, or null if the lab has none. */
function matchRoute(method: string, path: string): Match | null {
  const key = `${method} ${path}`;
  if (matches.size > 1000) matches.clear();
  if (!matches.has(key)) matches.set(key, findRoute(method, path));
  return matches.get(key) ?? null;
}

function findRoute(method: string, path: string): Match | null {
  const parts = path.split('/').filter((part) => part !== '');
  for (const route of ROUTES) {
    if (route.method !== method) continue;
    const fromPath = matchSegments(route.segments, parts);
    if (fromPath !== null) return { route, fromPath };
  }
  return null;
}

function matchSegments(segments: readonly string[], parts: readonly string[]): Map<string, string> | null {
  if (segments.some((segment, index) => segment !== parts[index] && !segment.startsWith('{'))) return null;
  const fromPath = new Map<string, string>();
  for (const [index, segment] of segments.entries()) {
    const name = /^\{(\w+)\}$/.exec(segment)?.[1];
    // The slash in a volume id may come unescaped.
    const rest = name === 'volume' ? parts.slice(index).join('/') : parts[index];
    if (rest === undefined || rest === '') return null;
    if (name !== undefined) fromPath.set(name, decodeURIComponent(rest));
    if (name === 'volume') return fromPath;
  }
  return parts.length === segments.length ? fromPath : null;
}

interface Request {
  readonly method: string;
  readonly path: string;
  readonly given: ReadonlyMap<string, string>;
}

/** Whether a request is one of the few that need no login. */
export function isLogin({ method, path }: Request): boolean {
  return path === '/access/ticket' && (method === 'GET' || method === 'POST');
}

/** Handles a login. `GET` exists only for login pages and returns nothing. */
export function logIn(world: World, { method, path, given }: Request): unknown {
  const params = verify(`${method} ${path}`, given, majorOf(world));
  return method === 'GET' ? null : world.auth.logIn(params);
}

/** pveproxy waits this long for a worker's response. */
const PROXY_LIMIT_MS = 30_000;

/**
 * Executes a request that reached `arrival`: checks the privileges, finds the target node, then validates the
 * parameters.
 */
export async function carryOut(
  world: World,
  caller: Caller,
  arrival: string,
  request: Request,
): Promise<unknown> {
  const target = /^\/+nodes\/([^/]+)\/./.exec(request.path)?.[1];
  const matched = matchRoute(request.method, request.path);
  if (matched === null || (matched.route.since ?? 0) > majorOf(world)) {
    // Only the target node can report that a path below it is unknown.
    if (target !== undefined && world.nodes.find(target) !== undefined) await reach(world, arrival, target);
    throw new ApiError(501, `Method '${request.method} ${request.path}' not implemented`);
  }
  const { route, fromPath } = matched;
  if (route.demands !== undefined) {
    const [path, ...names] = route.demands;
    const privileges = namesIn(majorOf(world), names);
    // A privilege on a guest's pool also applies to the guest.
    const pool = world.attached.pools.get(Number(fromPath.get('vmid') ?? 0));
    if (pool === undefined || !caller.mayAny(`/pool/${pool}`, privileges))
      caller.demand(
        path.replaceAll(/\{(\w+)\}/g, (_, name: string) => fromPath.get(name) ?? ''),
        ...privileges,
      );
  }
  let node = arrival;
  if (fromPath.has('node')) {
    node = fromPath.get('node') ?? arrival;
    if (node === 'localhost') node = arrival;
    if ((world.nodes.find(node)?.removed ?? true) || !hasAddress(world, arrival, node))
      throw await failedLookup(world, arrival, node);
    // When a hung node resumes, it executes the writes that it accepted, even if the clients no longer wait.
    if (world.nodes.get(node).hung && request.method !== 'GET')
      world.backlog.push({ node, work: () => carryOut(world, caller, node, request) });
    await reach(world, arrival, node);
  }
  const params = verify(route.endpoint, new Map([...request.given, ...fromPath]), schemaOf(world, node));
  const vmid = Number(fromPath.get('vmid'));
  if (world.cfs.takeGap(vmid))
    throw new ApiError(500, missingConfig(node, vmid, world.cfs.kindOf(vmid) ?? 'lxc'));
  const call = { world, caller, node, params };
  const { hung } = world.storages;
  const accessed = accessedStorages(route.endpoint, call);
  if (hung.blocks(node, accessed)) await hung.occupyWorker(node);
  const delayMs = delayOf(route.endpoint, call, accessed);
  if (delayMs > 0) await Promise.race([hung.occupyWorker(node, delayMs), world.core.sleep(PROXY_LIMIT_MS)]);
  if (delayMs > PROXY_LIMIT_MS) throw new ApiError(596, 'Connection timed out', { body: 'empty' });
  return route.answer(call);
}
