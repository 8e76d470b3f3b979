/** The alert for a guest that is down while the process of its operation does not report. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { isInMaintenance } from '../../../model/state/maintenance.ts';
import { stepOf } from '../facts/items.ts';
import type { Alert } from '../facts/notices.ts';

/** It replaces the alert that advises waiting for the operation. */
export function withSilentProcesses(alerts: readonly Alert[], { decisions, state }: RunResult): Alert[] {
  const own = decisions.flatMap(({ container, verdict, [INTERNAL]: internal }): Alert[] => {
    const isSuspended = state.paused !== null || isInMaintenance(state, container);
    const isDown = verdict.kind !== 'healthy' && state.containers[container]?.firstFailureAt != null;
    if (internal?.silent === undefined || !isDown || isSuspended) return [];
    const about = { kind: 'still-down' } as const;
    const step = stepOf(internal.silent.next, 'silent process');
    return [{ key: `down ${container}`, container, about, ...internal.silent, step }];
  });
  return [...alerts.filter(({ key }) => own.every((each) => each.key !== key)), ...own];
}
