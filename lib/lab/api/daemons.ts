/** The nodes' API daemons: which requests reach them, how they respond, and what a hung daemon does when it resumes. */

import type { NodeState } from '../cluster/node-state.ts';
import { API_WORKERS } from '../storage/hung-mounts.ts';
import { LabUnreachable, type LabRequest, type LabResponse } from '../types.ts';
import type { World } from '../world.ts';
import { ApiError, dataResponse, errorResponse, requestParameters } from './http.ts';
import { carryOut, isLogin, logIn } from './routes.ts';

const API = '/api2/json';
/** How long Proxmox delays the response to a failed login. */
const AUTH_DELAY_MS = 3_000;
const WORKER_POLL_MS = 500;

/**
 * Handles a request that arrives at a node. `onIt`: the request comes from a program on that node, so it needs no
 * network. Rejects with LabUnreachable.
 */
export async function serve(
  world: World,
  node: string,
  request: LabRequest,
  onIt: boolean,
): Promise<LabResponse> {
  const { hung: wasHung } = reach(world, node, onIt);
  if (wasHung && request.method !== 'GET')
    world.backlog.push({ node, work: () => respond(world, node, request) });
  if (wasHung || world.storages.hung.freeWorkers(node) === 0) throw new LabUnreachable(node, 'timeout');
  while (world.nodes.get(node).blockedWorkers >= API_WORKERS) await world.core.sleep(WORKER_POLL_MS);
  const response = await respond(world, node, request);
  // The node may have failed while handling the request. The client then cannot know whether the call took effect.
  const { power, network, hung } = world.nodes.get(node);
  if (power === 'off' || (network === 'cut' && !onIt) || hung) throw new LabUnreachable(node, 'timeout');
  return response;
}

function reach({ nodes }: World, name: string, onIt: boolean): NodeState {
  const node = nodes.get(name);
  if (node.power === 'on' && node.network === 'cut' && !onIt) throw new LabUnreachable(name, 'timeout');
  if (node.power === 'off') throw new LabUnreachable(name, 'no-route');
  if (!node.api) throw new LabUnreachable(name, 'refused');
  return node;
}

/** Removes and returns the requests that a node received while hung, so that each is processed only once. */
export function takeBacklog({ backlog }: World, node: string): (() => Promise<unknown>)[] {
  const mine = backlog.filter((entry) => entry.node === node).map((entry) => entry.work);
  backlog.splice(0, backlog.length, ...backlog.filter((entry) => entry.node !== node));
  return mine;
}

/**
 * A stopped daemon that resumes processes the requests queued in its sockets, even though the clients no longer wait
 * for the responses (follows from how sockets work; unmeasured).
 */
export function catchUp(world: World, node: string): void {
  for (const work of takeBacklog(world, node))
    work().catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
    });
}

async function respond(world: World, node: string, request: LabRequest): Promise<LabResponse> {
  try {
    if (!['GET', 'POST', 'PUT', 'DELETE'].includes(request.method))
      throw new ApiError(501, `method '${request.method}' not available`, { body: 'empty' });
    const { path, given } = requestParameters(request);
    if (!path.startsWith(`${API}/`)) throw new ApiError(501, `no handler for '${path}'`, { body: 'empty' });
    const call = { method: request.method, path: path.slice(API.length), given };
    if (isLogin(call)) return dataResponse(logIn(world, call));
    const caller = world.auth.authenticate(request);
    return dataResponse(await carryOut(world, caller, node, call));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.status === 401) await world.core.sleep(AUTH_DELAY_MS);
    return errorResponse(error);
  }
}
