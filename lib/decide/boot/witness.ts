/** Decides whether a witness rules out that a guest was failed over while its node was off. Pure. */

import type { Votes } from '../../model/cluster/local-node.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import type { State } from '../../model/state/state.ts';
import { listed } from '../../util/text.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { peerClaim } from '../copies/peer-claim.ts';
import type { DueCopy } from './boot-rule.ts';

/** What the backup storages have shown to a node of a cluster. */
export interface StorageWitness {
  /** The members that the node does not see. */
  readonly absent: readonly string[];
  readonly backups: readonly BackupView[];
  readonly unlisted: readonly string[];
  /** Why backups that may be of a newer copy could not be read. */
  readonly unread: readonly string[];
  /** The storages that do not take a mark. */
  readonly refusing: readonly string[];
  readonly bootedAt: number;
}

/** Too short for another node to boot, take the guests over, and fail again. */
const REBOOT_MS = 5 * MINUTE_MS;

/** Every boot begins without quorum. By this time, a QDevice or a script that lowers the votes has given it. */
const STARTUP_MS = 1.5 * MINUTE_MS;

/** Since when the node could have started its guests: its boot, or the end of a wait for quorum. */
export function doubtBeganAt({ ownNode }: State, bootedAt: number): number {
  const { lackedQuorumAt = bootedAt } = ownNode ?? {};
  return lackedQuorumAt - bootedAt >= STARTUP_MS ? lackedQuorumAt : bootedAt;
}

/** Whether an operator has given this node its quorum during this boot. A second vote or `two_node` is only a setting. */
export function hasOperatorLoweredVotes(state: State, votes: Votes | null, bootedAt: number): boolean {
  return doubtBeganAt(state, bootedAt) > bootedAt && votes !== null && votes.expected < votes.configured;
}

/** Null: the node was not away for long enough to miss a failover, or the guest's backup storages would show one. */
export function doubtInCluster(
  { observation, state, now }: Situation,
  { absent, backups, unlisted, unread, refusing, bootedAt }: StorageWitness,
  { guest, copy: { cluster, node } }: DueCopy,
): string | null {
  const { quorum, polledAt = -Infinity } = state.ownNode ?? {};
  const wasLast = quorum?.online.every((member) => !absent.includes(member)) === true;
  // A node that has booted without its network has been away for longer than it was off.
  if (wasLast && Math.abs(bootedAt - polledAt) <= REBOOT_MS && now - bootedAt <= REBOOT_MS) return null;
  const storages = backupStoragesIn(guest, cluster);
  const views = observation.clusters[cluster]?.storages ?? [];
  if (unread[0] !== undefined) return unread[0];
  const shared = storages.filter((name) => views.every(({ storage, shared: is }) => storage !== name || is));
  const silent = shared.filter((name) => unlisted.includes(name));
  if (silent.length > 0) return `the backups on ${listed(silent)} cannot be listed`;
  // A directory whose mount is missing looks empty. A spare storage may really be.
  const [main] = shared;
  if (main !== undefined && !backups.some(({ storage }) => storage === main))
    return `${main} lists no backup`;
  const blind = storages.find((name) => !shared.includes(name) || refusing.includes(name));
  if (blind === undefined) return null;
  return refusing.includes(blind)
    ? `${blind} cannot be written`
    : `${node} shares no backup storage with ${listed(absent)}`;
}

/** Null: the other node of a mutual pair shows that it has no newer copy and creates none, or is confirmed to be off. */
export function doubtInPair(
  { inventory, observation, state }: Situation,
  { peer, bootedAt }: { readonly peer: Target; readonly bootedAt: number },
  { guest, copies }: DueCopy,
): string | null {
  if (observation.clusters[peer.cluster]?.via == null)
    return (state.fenceConfirmed[nodeKey(peer)]?.at ?? 0) >= bootedAt
      ? null
      : `${peer.node} does not respond`;
  const isMoving = copies.pending.length > 0 || peerClaim({ inventory, guest, copies, observation }) !== null;
  return isMoving || copies.problems.length > 0 ? `${peer.node} may be creating a newer copy` : null;
}
