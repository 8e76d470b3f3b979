/** The input of an observation. */
import type { Inventory } from '../model/inventory/inventory.ts';
import type { PveReads } from '../pve/api.ts';
import type { Runtime } from '../model/runtime.ts';
import type { State } from '../model/state/state.ts';
import type { TimeoutCache } from './timeout-cache.ts';

export interface ObserveInput {
  /**
   * Doesn't read copies again that the state knows to rest, or to run. Nothing is started, stopped or deleted because of such
   * remembered copies.
   */
  readonly useCachedCopies?: boolean | undefined;
  readonly inventory: Inventory;
  readonly state: State;
  readonly apis: ReadonlyMap<string, PveReads>;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
  /** Only these containers are probed; undefined: all that aren't `mode: off`. */
  readonly only?: ReadonlySet<string> | undefined;
  /** Containers that are looked at in full (details, backups), whatever their probes say. */
  readonly focus?: ReadonlySet<string> | undefined;
  /** Nodes that may hold a copy which is in no list any more. Their fences are read as well. */
  readonly suspects?: readonly { readonly cluster: string; readonly node: string }[] | undefined;
  /** false: skips backups, which take a while to read. Default true. */
  readonly backups?: boolean | undefined;
  /** A backup (volid) that a person has named. It is read, whichever copy it was made of. */
  readonly requestedBackup?: string | undefined;
  /** false: asks no service, where the word of a living node is enough. Default true. */
  readonly services?: boolean | undefined;
  /** Things that earlier looks of this process found silent. By default there are none. */
  readonly silences?: TimeoutCache | undefined;
}
