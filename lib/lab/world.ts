import type { Auth } from './api/access/auth.ts';
import type { Checker } from './checker.ts';
import type { Databases } from './cluster/databases.ts';
import type { Ha } from './cluster/ha.ts';
import type { Lan } from './cluster/node-state.ts';
import type { Nodes } from './cluster/nodes.ts';
import type { Pmxcfs } from './cluster/pmxcfs.ts';
import type { Statd } from './cluster/statd.ts';
import type { Watchdog } from './cluster/watchdog.ts';
import type { Core } from './core.ts';
import type { Attached } from './guests/attached.ts';
import type { ConfigLocks } from './guests/config-locks.ts';
import type { Guests } from './guests/guests.ts';
import type { WorldSpec } from './spec.ts';
import type { Copying } from './storage/copying.ts';
import type { Storages } from './storage/storage.ts';
import type { Tasks } from './tasks.ts';

/** The parts of one simulated cluster, so that each can reach the others. create-world.ts assembles them. */
export interface World {
  readonly spec: WorldSpec;
  readonly core: Core;
  /** The config database of the nodes that are in sync. */
  readonly cfs: Pmxcfs;
  readonly databases: Databases;
  readonly nodes: Nodes;
  readonly lan: Lan;
  readonly storages: Storages;
  readonly copying: Copying;
  readonly tasks: Tasks;
  readonly guests: Guests;
  /** The config locks of VMs. */
  readonly locks: ConfigLocks;
  readonly checker: Checker;
  readonly ha: Ha;
  readonly auth: Auth;
  readonly attached: Attached;
  readonly statd: Statd;
  readonly watchdog: Watchdog;
  /** The requests that hung nodes have received. */
  readonly backlog: { readonly node: string; readonly work: () => Promise<unknown> }[];
}
