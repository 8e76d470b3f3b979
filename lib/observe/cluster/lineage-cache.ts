/**
 * Remembers the lineage lines that the operations of one process have read, so that each step need not read the copies
 * of all other guests again. An operation always reads the copies of its own guest, and a poll reads all copies.
 */

import { mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { isHaSidOf } from '../../model/cluster/guest-kind.ts';
import type { ClusterView, GuestDetail, GuestView } from '../../model/cluster/observation.ts';
import { isRetired, parseLineage, type Lineage } from '../../model/copies/lineage.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { RequestError } from '../../pve/http/failure.ts';
import type { Clock } from '../../util/clock.ts';
import { MINUTE_MS } from '../../util/units.ts';

/** No list shows that a copy's notes were edited. */
const MAX_AGE_MS = 5 * MINUTE_MS;

export type ClusterLists = Pick<ClusterView, 'nodes' | 'ha'>;

interface Entry extends Pick<GuestView, 'type' | 'status' | 'tags'> {
  readonly readAt: number;
  readonly line: Lineage | null;
}

/** Returns a copy's line; null: it has none. It calls `read` unless the line is known, and rejects as `read` does. */
export type LineageReader = (
  guest: GuestView,
  lists: ClusterLists,
  read: () => Promise<GuestDetail>,
) => Promise<Lineage | null>;

export class LineageCache {
  readonly #clock: Clock;
  /** By `cluster/node/vmid`. */
  readonly #entries = new Map<string, Entry>();
  /** Failovers that start together share their reads. */
  readonly #pending = new Map<string, Promise<GuestDetail>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The reader for an operation on the guests in `own`. Copies that may be theirs are neither reused nor kept. */
  reader(cluster: string, own: readonly ProtectedGuest[]): LineageReader {
    return async (guest, lists, read) => {
      const key = `${cluster}/${guest.node}/${guest.vmid}`;
      if (!own.some((each) => mayHaveVmid(each, cluster, guest.vmid))) {
        const entry = this.#entries.get(key);
        const isValid = entry !== undefined && isUnchanged(entry, guest, lists, this.#clock.now());
        const line = isValid ? entry.line : await this.#renew(key, guest, read);
        if (!own.some(({ name }) => name === line?.container)) return line;
      }
      this.#entries.delete(key);
      return parseLineage((await read()).description);
    };
  }

  async #renew(
    key: string,
    { type, status }: GuestView,
    read: () => Promise<GuestDetail>,
  ): Promise<Lineage | null> {
    this.#entries.delete(key);
    const shared = this.#pending.get(key)?.catch((error: unknown) => {
      if (error instanceof RequestError && error.failure !== 'aborted') throw error;
      // The error may concern only the other operation.
      return read();
    });
    const pending = shared ?? read().finally(() => this.#pending.delete(key));
    if (shared === undefined) this.#pending.set(key, pending);
    const detail = await pending;
    const { readAt, tags, lock } = detail;
    const line = parseLineage(detail.description);
    const isSettled =
      status === 'running'
        ? line?.phase === 'live' && line.stopped === undefined
        : status === 'stopped' && isRetired(detail);
    if (isSettled && lock === null) this.#entries.set(key, { readAt, type, tags, status, line });
    return line;
  }
}

function isUnchanged(entry: Entry, guest: GuestView, { nodes, ha }: ClusterLists, now: number): boolean {
  const age = now - entry.readAt;
  const node = nodes.find(({ name }) => name === guest.node);
  return (
    age >= 0 &&
    age < MAX_AGE_MS &&
    guest.type === entry.type &&
    guest.lock === null &&
    guest.status === entry.status &&
    // The listed status may be ten seconds old, but the node's interfaces are current.
    node?.netstat?.includes(guest.vmid) === (entry.status === 'running') &&
    // The line of a migrated copy is about to be updated.
    (entry.line === null || entry.line.node === guest.node) &&
    guest.tags.toSorted().join() === entry.tags.toSorted().join() &&
    // A node that has booted since may be about to start the copy.
    (node.uptimeSeconds ?? 0) * 1_000 > age &&
    !ha.some(({ sid }) => isHaSidOf(sid, guest.vmid))
  );
}
