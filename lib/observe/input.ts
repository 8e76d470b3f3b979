/** The input of an observation. */

import type { Inventory } from '../model/inventory/inventory.ts';
import type { Runtime } from '../model/runtime.ts';
import type { State } from '../model/state/state.ts';
import type { PveReads } from '../pve/api.ts';
import type { KnownResults } from './checks/schedule.ts';
import type { TimeoutCache } from './checks/timeout-cache.ts';
import type { LineageCache } from './cluster/lineage-cache.ts';

export interface ObserveInput {
  /** Lineage lines of guests outside the focus may come from here. Only operations have this cache. */
  readonly lineages?: LineageCache | undefined;
  /** The last results of checks that are not due. Only scheduled polls have any. */
  readonly knownResults?: KnownResults | undefined;
  readonly inventory: Inventory;
  readonly state: State;
  readonly apis: ReadonlyMap<string, PveReads>;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
  /** Only these guests are checked; undefined: all that aren't `mode: off`. */
  readonly only?: ReadonlySet<string> | undefined;
  /** Guests that are read in full (details, backups), regardless of their check results. */
  readonly focus?: ReadonlySet<string> | undefined;
  /** Guests that an operation is moving or restarting. It reads the backups that it needs. */
  readonly busy?: ReadonlySet<string> | undefined;
  /** Nodes that may have a copy that is no longer in any list. Their fences are read as well. */
  readonly suspects?: readonly { readonly cluster: string; readonly node: string }[] | undefined;
  /** false: skips backups, which take a while to read. Default true. */
  readonly backups?: boolean | undefined;
  /** The backup storages that this run has just listed, whatever the cluster reports about them. */
  readonly listedStorages?: readonly string[] | undefined;
  /** Reads the snapshots of every failing guest, and not just of those that are due for a move. */
  readonly snapshots?: true;
  /**
   * Reads only what a start needs. `stop`: a copy is still running, and the observation shows whether the start
   * after its stop would be too slow.
   */
  readonly before?: 'start' | 'stop' | undefined;
  /** A backup (volid) that the operator has requested. It is read regardless of which copy it belongs to. */
  readonly requestedBackup?: string | undefined;
  /** The backup that the current copy was restored from is read too, because the copy's own may not restore. */
  readonly restoreFailed?: boolean | undefined;
  /** false: skips service checks, for cases where an online node's status is enough. Default true. */
  readonly services?: boolean | undefined;
  /**
   * false: skips what only a placement needs. While a storage of a node hangs, each read of a missing size blocks one
   * of its three API workers. Default true.
   */
  readonly placement?: boolean | undefined;
  /** Targets that timed out in earlier polls of this process. Default: none. */
  readonly timeouts?: TimeoutCache | undefined;
}
