/** Validates a manual confirmation that a node is off: its expiry, and the outage that it refers to. Pure. */

import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { FenceConfig } from '../../model/inventory/fence.ts';
import type { State } from '../../model/state/state.ts';
import { nodesToConfirmTogether } from './wrong-plug.ts';

/** Identifies an outage. It changes whenever the node has responded, or ProxWarden has powered it on. */
export function outageOf({ lastSeenOnline, poweredOnAt, powerCycles }: State, place: string): string {
  return [lastSeenOnline[place], poweredOnAt?.[place], powerCycles?.[place]?.at].join('/');
}

/**
 * Whether the remaining node of two has booted since the confirmation. Nothing has watched the other node meanwhile, and
 * the power that has returned may have started it too.
 */
export function hasSurvivorBootedSince({ fenceConfirmed }: State, place: string, view: ClusterView): boolean {
  const confirmation = fenceConfirmed[place];
  return (
    confirmation?.lacksQuorumAlone === true &&
    view.nodes.some(
      ({ online, uptimeSeconds }) =>
        online && uptimeSeconds !== null && view.at - uptimeSeconds * 1000 > confirmation.at,
    )
  );
}

export interface ConfirmationStatus {
  readonly by: string;
  readonly at: number;
  /** The remaining validity, ms; 0: the confirmation is void. */
  readonly leftMs: number;
  /** Why the confirmation is void; empty: it is valid. */
  readonly void: string;
}

/**
 * The current status of the confirmation for `place` (`cluster/node`). Null: there is none, or the inventory accepts
 * none.
 */
export function confirmationStatus(
  place: string,
  fences: readonly FenceConfig[],
  {
    fenceConfirmed,
    lastSeenOnline,
    suspectFences,
  }: Pick<State, 'fenceConfirmed' | 'lastSeenOnline' | 'suspectFences'>,
  now: number,
): ConfirmationStatus | null {
  const confirmation = fenceConfirmed[place];
  const manual = fences.find((fence) => fence.driver === 'manual');
  if (confirmation === undefined || manual?.driver !== 'manual') return null;
  const age = now - confirmation.at;
  const verdict = (leftMs: number, why: string): ConfirmationStatus => ({
    by: confirmation.by,
    at: confirmation.at,
    leftMs,
    void: why,
  });
  // The confirmation refers to an earlier outage: a node that was seen since may be running now, even if partitioned.
  if ((lastSeenOnline[place] ?? 0) > confirmation.at + MEMBERSHIP_LAG_MS)
    return verdict(0, 'the node has been online since then');
  if (age <= -MEMBERSHIP_LAG_MS)
    return verdict(0, 'the confirmation is dated in the future because the clock was set back');
  if (age >= manual.validMs) return verdict(0, 'the confirmation has expired');
  const others = nodesToConfirmTogether({ suspectFences }, place);
  if (others.length > 0) return verdict(0, `a confirmation for ${others.join(' and ')} is also required`);
  return verdict(manual.validMs - age, '');
}
