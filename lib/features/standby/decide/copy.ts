/** Decides how a standby is restored, or why a guest gets none. Pure. */

import { guestIssues, UNKNOWN_PRIVILEGES } from '../../../decide/placement/guest-issues.ts';
import { keysDroppedByToken } from '../../../decide/placement/host-settings.ts';
import { blockingIssue, type RestoreIssue, type RestorePrivileges } from '../../../decide/placement/issue.ts';
import type { PlacementInput } from '../../../decide/placement/placement-input.ts';
import { choosePlacement } from '../../../decide/placement/placement.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { standbyVmid } from '../../../model/copies/standby.ts';
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import { hazardsOf } from '../../drill/decide/hazards.ts';
import { capacityProblem } from '../../drill/decide/test-copy.ts';

export interface StandbyCopy {
  /** The guest's entry. A standby is always restored through the API, whatever a failover uses. */
  readonly guest: ProtectedGuest;
  /** Why the guest cannot have a standby; empty if it can. */
  readonly bars: readonly RestoreIssue[];
}

/**
 * Decides how to restore the standby. It goes into service later, so it must not lack anything that a failover's own
 * restore would bring back.
 */
export function standbyCopyOf(
  given: ProtectedGuest,
  config: ArchivedConfig,
  rights: RestorePrivileges,
): StandbyCopy {
  const guest: ProtectedGuest = {
    ...given,
    failover: { ...given.failover, restoreVia: 'api', fewerCores: false },
  };
  const onlyRoot = keysDroppedByToken(config);
  return {
    guest,
    bars: [
      ...hazardsOf(config, rights, 'a standby', given.failover.acceptLoss),
      ...(given.failover.restoreVia !== 'api' && onlyRoot.length > 0
        ? [
            blockingIssue(
              `a failover restores its ${onlyRoot.join(', ')} through the root shell, but a standby would lack ${onlyRoot.length === 1 ? 'it' : 'them'}`,
              null,
            ),
          ]
        : guestIssues(guest, config, { ...rights, mayNameDisks: null }).filter(
            ({ severity }) => severity === 'blocks',
          )),
    ],
  };
}

/** A node on which a guest's first standby could be created and refreshed; undefined: there is none. */
export function nodeForStandby(
  source: Pick<PlacementInput, 'guest' | 'current' | 'observation' | 'backup'> & {
    readonly config: ArchivedConfig;
  },
): Target | undefined {
  const {
    config,
    current,
    observation: { clusters },
  } = source;
  const { guest, bars } = standbyCopyOf(
    source.guest,
    config,
    clusters[current.cluster] ?? UNKNOWN_PRIVILEGES,
  );
  if (bars.length > 0) return undefined;
  const vmidIn = (cluster: string): number | null =>
    standbyVmid(guest, clusters[cluster]?.guests.map(({ vmid }) => vmid) ?? []);
  const input: PlacementInput = {
    ...source,
    guest,
    memory: config.memory,
    vmidIn,
    reserved: new Map(),
    apart: [],
  };
  return choosePlacement(input).targets.find((target) => capacityProblem(input, target, 2) === null);
}
