/** Decides the target of a manual restore, what blocks it and what it would lose. Pure. */

import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { guestIssues, UNKNOWN_PRIVILEGES } from './guest-issues.ts';
import type { RestoreIssue } from './issue.ts';
import { lastCardIssues } from './last-network-card.ts';
import { backupOmissions } from './omissions.ts';
import type { PlacementInput } from './placement-input.ts';
import { choosePlacement } from './placement.ts';

export interface ManualPlacement {
  /** The guest's entry for this restore: without `start`, volumes that are in no backup may be empty. */
  readonly guest: ProtectedGuest;
  readonly to: Target | null;
  /** Why the restore is impossible; empty: it is possible. */
  readonly bars: readonly Pick<RestoreIssue, 'what' | 'fix'>[];
  readonly losses: readonly RestoreIssue[];
}

/**
 * `start`: the copy will take over the service. A stopped copy for inspection replaces nothing, and needs no memory.
 */
export function placeManualRestore(input: PlacementInput, start: boolean): ManualPlacement {
  const { config, observation } = input;
  const guest = start ? input.guest : acceptingEmptyVolumes(input);
  const { targets, rejected, losses } = choosePlacement({
    ...input,
    guest,
    memory: start ? input.memory : null,
    apart: start ? input.apart : [],
  });
  const privileges = observation.clusters[input.current.cluster] ?? UNKNOWN_PRIVILEGES;
  const issues =
    config === null
      ? []
      : [
          ...guestIssues({ ...guest, vmid: input.current.vmid }, config, privileges),
          ...(start ? lastCardIssues(guest, config) : []),
        ];
  const blocking = issues.filter((issue) => issue.severity === 'blocks');
  const nowhere = rejected.map(({ what, why, fix = null }) => ({ what: `${what}: ${why}`, fix }));
  return {
    guest,
    to: targets[0] ?? null,
    bars: targets.length > 0 ? blocking : [...blocking, ...nowhere],
    losses: [...issues, ...losses].filter((issue) => issue.severity === 'loses'),
  };
}

function acceptingEmptyVolumes({ guest, config }: PlacementInput): ProtectedGuest {
  const volumes = (config === null ? [] : backupOmissions(config))
    .filter(({ kind }) => kind === 'volume' || kind === 'path' || kind === 'share')
    .map(({ name }) => name);
  const acceptLoss = [...guest.failover.acceptLoss, ...volumes];
  return { ...guest, failover: { ...guest.failover, acceptLoss } };
}
