/** Decides when the next poll is due, and how thorough it must be. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, NodeView, Observation } from '../../model/cluster/observation.ts';
import type { Copy, Decision } from '../../model/decision.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { State } from '../../model/state/state.ts';
import { supportsHaRules } from '../copies/ha-guard.ts';
import { guestsWithOldCopies, staysStopped, type Poll } from '../copies/old-copies.ts';
import { isQueued } from '../gate.ts';
import { showsSignOfLife } from '../nodes/unreachable-since.ts';
import { graceLeftMs, graceOverlapMs } from './grace.ts';

/** The clock of the HA manager advances in steps, so a watchdog may expire later than it was due. */
const WATCHDOG_POLL_MS = 2000;

export interface QuickPollPlan {
  readonly healthy: readonly ProtectedGuest[];
  /** Guests whose failovers are running or queued. Empty unless some are queued. */
  readonly recovering: readonly ProtectedGuest[];
  /** The old copies that must stay stopped. A failed node is watched instead of its copies. */
  readonly oldCopies: readonly Copy[];
}

/**
 * What quick polls have to watch. Null: a problem exists, is being counted or has not ended yet, which requires full
 * runs. Manually stopped guests are no problem. Neither is a node on which no guest should run, which may stay off
 * for days, or one whose guests queue for restores: the process that executes `running` decides on each of them itself.
 */
export function planQuickPolls(
  inventory: Inventory,
  { observation, state, decisions }: Pick<NextPollInput, 'decisions'> & Omit<Poll, 'inventory'>,
  running: readonly Pick<Operation, 'kind' | 'container'>[],
): QuickPollPlan | null {
  const views = Object.values(observation.clusters);
  if (views.some((view) => !view.quorate || isArming(view, state))) return null;
  const guests = guestsToWatch(inventory, { state, decisions }, running);
  if (guests === null) return null;
  const old = guestsWithOldCopies({ inventory, observation, state }).flatMap((guest) => guest.old);
  const inUse = new Set(
    decisions.flatMap(({ current, verdict }) =>
      current === null || verdict.kind === 'stopped-by-hand' ? [] : nodeKey(current),
    ),
  );
  const isSettled = (cluster: string, node: NodeView): boolean => {
    if (showsSignOfLife(node)) return node.online && node.apiAnswers === true;
    return guests.recovering.length > 0 || !inUse.has(nodeKey({ cluster, node: node.name }));
  };
  if (!views.every(({ cluster, nodes }) => nodes.every((node) => isSettled(cluster, node)))) return null;
  const oldCopies = old.filter(
    ({ cluster, node }) =>
      observation.clusters[cluster]?.nodes.find(({ name }) => name === node)?.online !== false,
  );
  return oldCopies.every((copy) => staysStopped(detailOfCopy(observation, copy)))
    ? { ...guests, oldCopies }
    : null;
}

function guestsToWatch(
  { guests }: Pick<Inventory, 'guests'>,
  { state, decisions }: Omit<NextPollInput, 'observation'>,
  running: readonly Pick<Operation, 'kind' | 'container'>[],
): Omit<QuickPollPlan, 'oldCopies'> | null {
  const moving = new Set(running.flatMap(({ kind, container }) => (kind === 'failover' ? [container] : [])));
  const hasQueue = moving.size > 0 && decisions.some(isQueued);
  const healthy: ProtectedGuest[] = [];
  const recovering: ProtectedGuest[] = [];
  for (const decision of decisions) {
    const { container: name, kind, verdict } = decision;
    const [guest, record] = [guests[name], state.containers[name]];
    if (guest === undefined || record === undefined) return null;
    if (hasQueue && (moving.has(name) || isQueued(decision))) {
      recovering.push(guest);
      continue;
    }
    if (kind !== 'none') return null;
    if (verdict.kind === 'stopped-by-hand' && verdict.until === undefined && !record.down) continue;
    // A queue always has a guest that has just recovered. Its successes are then counted once a minute.
    const isCounting = !hasQueue && (record.down || record.successes < guest.recoveryThreshold);
    if (verdict.kind !== 'healthy' || isCounting) return null;
    healthy.push(guest);
  }
  return { healthy, recovering };
}

/**
 * Whether a watchdog should be armed, but no full poll has recorded that. Until one has, it proves nothing. On Proxmox
 * VE 8, a node without HA guests stays unarmed.
 */
function isArming(
  { cluster, version, lrms, nodes }: ClusterView,
  { watchdogs }: NextPollInput['state'],
): boolean {
  if (!supportsHaRules(version ?? '') || lrms === null) return false;
  return nodes.some(
    ({ name, online }) => online && watchdogs[nodeKey({ cluster, node: name })]?.armedAt === 0,
  );
}

interface NextPollInput {
  readonly observation: Pick<Observation, 'clusters'>;
  readonly state: Pick<State, 'containers' | 'watchdogs'>;
  readonly decisions: readonly Decision[];
}

/**
 * The time (ms) until another poll can raise a count that is below its threshold, or find that a grace period or
 * a watchdog has expired; Infinity: none of this applies.
 */
export function nextUsefulPollMs(
  { guests }: Pick<Inventory, 'guests'>,
  { decisions, state, observation }: NextPollInput,
  now: number,
): number {
  const failing = decisions.filter(({ kind, verdict }) => kind === 'wait' && verdict.kind === 'unhealthy');
  const fences = Object.values(observation.clusters).flatMap((view) => view.fences);
  return Math.min(
    ...fences.map(({ dueAt = Infinity }) => Math.max(dueAt - now, WATCHDOG_POLL_MS)),
    ...failing.map(({ container: name, gates }) => {
      const guest = guests[name];
      if (guest === undefined) return Infinity;
      if (gates.length === 0) return guest.intervalMs / 2;
      const { streak } = state.containers[name] ?? {};
      const leftMs = graceLeftMs(guest, streak, now);
      const aheadMs = guest.failover.auto ? graceOverlapMs(streak) : 0;
      // An earlier poll could not raise the count, and the guest would be failed over before the down alert is sent.
      return leftMs === 0 ? Infinity : Math.max(leftMs - aheadMs, guest.intervalMs / 2);
    }),
  );
}
