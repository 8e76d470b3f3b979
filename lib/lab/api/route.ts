import type { World } from '../world.ts';
import type { Caller } from './access/auth.ts';
import type { Params } from './params.ts';

/** A validated call, on the node that handles it. */
export interface Call {
  readonly world: World;
  readonly caller: Caller;
  /** The node that executes the call. If the path contains no node, this is the node that received the request. */
  readonly node: string;
  readonly params: Params;
}

export interface Route {
  /** `GET /nodes/{node}/lxc`. It is also the key of the parameters' description. */
  readonly endpoint: string;
  /** Proxmox requires at least one of these privileges before it validates the parameters. */
  readonly demands?: readonly [path: string, ...privileges: string[]];
  /** The first major version of Proxmox VE that has the route. Default: all versions have it. */
  readonly since?: number;
  readonly answer: (call: Call) => unknown;
}
