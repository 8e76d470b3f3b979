/** Finds a guest's home node, and decides whether the guest should fail back now. Pure. */

import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Gate, Verdict } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { fail, pass } from '../gate.ts';
import type { Copies } from './find-copies.ts';
import { copyKey, copyName, copyOfKey } from './names.ts';
import { lineageClaims } from './trusted-lineage.ts';

/**
 * The guest's home: the node that the inventory specifies, or else the node of its original or of the copy that
 * replaced the original in a failback. Taken from the observation, or from a copy's lineage line (`cleanup` writes it
 * there before deleting the other copies). Null: unknown.
 */
export function homeOf(
  guest: ProtectedGuest,
  { current, superseded }: Copies,
  observation: Observation,
): Target | null {
  if (guest.home !== null) return { cluster: guest.cluster, node: guest.home };
  const lines = lineageClaims(guest, observation, undefined).believed.map(({ line }) => line);
  const known = [
    ...(current === null ? [] : [current]),
    ...superseded,
    ...lines.flatMap(({ cluster, supersedes }) => copyOfKey(supersedes, cluster) ?? []),
  ].filter((i) => i.cluster === guest.cluster);
  // With `same-vmid` every copy has the original's vmid. Otherwise the guest that has it is at home, also after a
  // migration.
  const location =
    (guest.failover.identity === 'same-vmid' ? undefined : known.find((i) => i.vmid === guest.vmid)) ??
    known.find((i) => i.epoch === 0);
  if (location !== undefined) return { cluster: location.cluster, node: location.node };
  const noted = lines.find((line) => line.home !== undefined)?.home;
  return noted === undefined ? null : { cluster: guest.cluster, node: noted };
}

/**
 * The health gate of a failback, which is never urgent. An unhealthy guest stays where it is: it would not be healthy
 * at home either, and the move would add downtime. `wayBack`: the better advice if its copy has never worked.
 * `isOnlyMove`: its original takes the space that any other move there would need.
 */
export function failbackHealthGate(
  { name }: ProtectedGuest,
  { kind, reason }: Verdict,
  home: Target,
  wayBack: Advice | null = null,
  isOnlyMove = false,
): Gate {
  if (kind === 'unhealthy' && wayBack === null && isOnlyMove)
    return pass(
      'home',
      `the guest is unhealthy (${reason}), and fits on ${home.node} only in place of its original`,
    );
  return kind === 'healthy' || kind === 'stopped-by-hand'
    ? pass(
        'home',
        `the home node is ${home.node}, and the guest ${kind === 'healthy' ? 'is healthy' : 'is kept stopped'} (${reason})`,
      )
    : fail(
        'home',
        `a failback requires a healthy guest, but ${kind === 'unhealthy' ? `${name} is unhealthy` : `the health of ${name} is inconclusive`} (${reason})`,
        wayBack ??
          advice`fix the guest first, or run ${proxwarden('failover', name, { planned: true, to: home.node })} to move it anyway`,
      );
}

export interface DisplacedGuest {
  readonly container: string;
  /** The copy that runs: `pve2/1000101@1`. */
  readonly current: string;
  readonly at: Target;
  /** Null: the guest's home is unknown. */
  readonly home: Target | null;
}

/** Guests whose current copy is not on their home node. */
export function displacedGuests(
  found: readonly { readonly guest: ProtectedGuest; readonly copies: Copies }[],
  observation: Observation,
): DisplacedGuest[] {
  return found.flatMap(({ guest, copies }) => {
    const { current } = copies;
    if (current === null) return [];
    const home = homeOf(guest, copies, observation);
    if (home?.cluster === current.cluster && home.node === current.node) return [];
    const at = { cluster: current.cluster, node: current.node };
    return [{ container: guest.name, current: copyKey(current, guest.cluster), at, home }];
  });
}

/** Why a tool that knows a guest by its vmid must leave it alone now; null: that vmid is the current copy. */
export function whyOriginalIsNotCurrent(
  guest: ProtectedGuest,
  { current, pending, problems }: Copies,
  { clusters }: Observation,
): Advice | null {
  const view = clusters[guest.cluster];
  if (current === null || view === undefined) return 'its current copy is not visible';
  if (current.cluster !== guest.cluster || current.vmid !== guest.vmid)
    return advice`its current copy is ${copyName(current)}; run ${proxwarden('failback', guest.name, { 'original-vmid': true })}`;
  if (!isNodeOnline(view, current.node)) return `its node ${current.node} is offline`;
  return pending[0] === undefined ? (problems[0] ?? null) : `it is being restored as ${copyName(pending[0])}`;
}
