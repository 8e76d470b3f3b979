/** Decides whether and how an original can be prevented from starting automatically later, beside its copy. Pure. */

import { guestLabel, isHaSidOf } from '../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { strandedAt } from '../../model/cluster/stranded.ts';
import type { FailoverAction, Gate, Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import {
  isGuardInPlace,
  guardObstacle,
  hasGuardComment,
  isHaStartRequested,
  type GuardObstacle,
} from '../copies/ha-guard.ts';
import { hasNoConfig } from '../copies/outdated-view.ts';
import { copyThatTookVmid } from '../copies/same-vmid.ts';
import { hasLeftCluster, isMovedConfigBlocked, whyUnblockable } from '../copies/stranded.ts';
import { withCause, fail, pass } from '../gate.ts';
import { acceptReturnRisk } from '../remedies/safeguards.ts';

/** The part of the state that describes unreachable nodes. */
export type OfflineNodeState = Pick<State, 'containers' | 'lastSeenOnline'>;

/**
 * A reading of onboot is valid if it was taken within this many poll intervals (each at least a minute) before the node
 * stopped responding. After that, onboot can only have been changed on the node itself.
 */
const RECENT_INTERVALS = 3;
const MIN_INTERVAL_MS = 60_000;

/**
 * Whether the original is known to have had onboot=0 while its node was reachable. Applies to guests that ProxWarden
 * starts itself and keeps at onboot=0 (autostart: proxwarden). False if the state was lost.
 */
function onbootKnownOff(
  { name, intervalMs, failover }: ProtectedGuest,
  { cluster, node, vmid }: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>,
  { containers, lastSeenOnline }: OfflineNodeState,
): boolean {
  if (failover.autostart !== 'proxwarden') return false;
  const readAt = containers[name]?.onbootOff[`${cluster}/${node}/${vmid}`];
  const seenAt = lastSeenOnline[nodeKey({ cluster, node })];
  return (
    readAt !== undefined &&
    seenAt !== undefined &&
    seenAt - readAt <= RECENT_INTERVALS * Math.max(intervalMs, MIN_INTERVAL_MS)
  );
}

/**
 * Whether a root shell disables the original's onboot once its node is proven off, so that no HA guard is needed. With
 * `offline-accepted` the node may still be running, and only an HA guard stops its guests.
 */
export function needsNoGuard(
  { failover }: Pick<ProtectedGuest, 'failover'>,
  view: ClusterView,
  { node, vmid }: Pick<Copy, 'node' | 'vmid' | 'type'>,
): boolean {
  return (
    // One of two nodes always needs that proof.
    (failover.proof === 'stopped' || view.runnerOnOne === true) &&
    view.via !== null &&
    !view.standalone &&
    view.haProblem === undefined &&
    view.offByShell?.includes(node) === true &&
    !view.ha.some(({ sid }) => isHaSidOf(sid, vmid))
  );
}

/** Why an original on a failed node cannot be kept stopped; null: a root shell or an HA guard can do that. */
export function autostartBlockObstacle(
  guest: Pick<ProtectedGuest, 'failover'>,
  view: ClusterView,
  original: Copy,
): GuardObstacle | null {
  return needsNoGuard(guest, view, original) ? null : guardObstacle(view, original);
}

/** How the original will be kept stopped, the corresponding gate, and whether the block is already in place. */
interface Retirement {
  readonly retire: FailoverAction['retire'];
  readonly gate: Gate;
  readonly settled: boolean;
}

interface RetirementInput {
  readonly state: OfflineNodeState;
  readonly observation: Pick<Observation, 'clusters'>;
}

/** Decides how to keep the original stopped. `sourceAlive`: its node responds. */
export function decideRetirement(
  guest: ProtectedGuest,
  original: Copy,
  view: ClusterView,
  sourceAlive: boolean,
  { state: memory, observation }: RetirementInput,
): Retirement {
  const what = `${guestLabel(original)} on ${original.node}`;
  if (sourceAlive)
    return passingRetirement('onboot-off', `${what} will be stopped and set to onboot=0`, false);
  const unblockable = whyUnblockable(view, original);
  if (unblockable !== null) return retirementWithoutBlock(view, original, unblockable);
  if (hasNoConfig(view, original))
    return passingRetirement('nothing-to-do', `${what} has no config in this cluster`, true);
  const copy = copyThatTookVmid(view, original);
  if (copy !== null)
    return passingRetirement('config-moved', `the config of ${what} has been moved aside for ${copy}`, true);
  if (isGuardInPlace(view, original.node, original.vmid))
    return passingRetirement('ha-guard', `the autostart block of ${what} is in place`, true);
  const obstacle = autostartBlockObstacle(guest, view, original);
  // The HA manager starts its resources regardless of onboot.
  const entry = view.ha.find(({ sid }) => isHaSidOf(sid, original.vmid));
  const isOff = view.onbootOff?.some(({ node, vmid }) => node === original.node && vmid === original.vmid);
  if (
    isOff === true &&
    (entry === undefined ||
      entry.state === 'ignored' ||
      (hasGuardComment(entry) && !isHaStartRequested(entry)))
  )
    return passingRetirement(
      'ha-guard',
      `${what} has onboot=0, so it stays stopped when its node recovers`,
      true,
    );
  const off = onbootKnownOff(guest, original, memory);
  const accepted = guest.failover.returnRisk === 'accepted';
  if (obstacle === null)
    return passingRetirement(
      'ha-guard',
      `${what} will get an autostart block, so it stays stopped when its node recovers`,
      off || accepted,
    );
  if (off)
    return passingRetirement(
      'onboot-known-off',
      `${what} had onboot=0 when its node last responded (autostart: proxwarden), so it stays stopped when the node recovers`,
      true,
    );
  const isConfirmed = view.fences.some(({ driver, power }) => driver === 'manual' && power === 'off');
  if (view.pair !== undefined && (view.pair.plugProblem === null || isConfirmed))
    return passingRetirement(
      'risk-accepted',
      `${what} stays stopped while its node is powered off, and is set to onboot=0 when the node recovers (pair.acceptRisk: unseen-power-on)`,
      true,
    );
  if (accepted)
    return passingRetirement(
      'risk-accepted',
      `${what} may start when its node recovers (${obstacle.why}); the inventory accepts this risk (failover.returnRisk: accepted)`,
      true,
    );
  return {
    retire: 'nothing-to-do',
    settled: false,
    gate: fail(
      'return',
      `${what} would start when its node recovers (split-brain), and this cannot be prevented because ${view.pair?.plugProblem ?? obstacle.why}${guest.failover.autostart === 'proxwarden' ? '; the guest is not known to have onboot=0 (autostart: proxwarden)' : ''}`,
      obstacle.fix ?? acceptReturnRisk({ observation }, original, guest.name),
    ),
  };
}

/** Only an operator starts such a failover (gates/automatic.ts), and is told the risk first. */
function retirementWithoutBlock(view: ClusterView, original: Copy, why: string): Retirement {
  const { node } = original;
  const entry = strandedAt(view, original);
  const isMoved = entry?.movedTo != null;
  const warning = apiResponds(view, node) ? null : bootWarning(view, node, isMoved);
  const gate = pass('return', warning === null ? why : `${why}; ${warning}`);
  return {
    retire: isMoved ? 'onboot-off' : 'nothing-to-do',
    gate: warning === null ? gate : withCause(gate, { kind: 'unblockable', warning }),
    settled: !isMoved || isMovedConfigBlocked(view, entry),
  };
}

/** A member gets the cluster's configs before it starts any guest, so a moved config stays stopped. */
function bootWarning(view: ClusterView, node: string, isMoved: boolean): string | null {
  return isMoved && !hasLeftCluster(view, node)
    ? null
    : `${node} must never boot with its old installation, because no autostart block can be set there`;
}

function passingRetirement(retire: FailoverAction['retire'], evidence: string, settled: boolean): Retirement {
  return { retire, gate: pass('return', evidence), settled };
}
