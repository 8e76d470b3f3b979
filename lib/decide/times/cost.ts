/** Calculates the cost of a failover: downtime and data loss. Pure. */
import type { Operation } from '../../model/operation.ts';
import { stepsAt } from '../../model/phase.ts';

export interface FailoverCost {
  /** From the first failure, or the stop in a planned move, until the copy passed its checks. Null: no outage. */
  readonly outageMs: number | null;
  /** The backup's age when the service failed, which is the data loss. Null: none, or unknown. */
  readonly lostMs: number | null;
}

export function failoverCost({ kind, status, data, steps }: Operation): FailoverCost {
  const done = kind === 'failover' && status === 'done';
  const automatic = done && data.detectedAt !== null;
  const stopped = stepsAt({ steps }, 'stopSource')[0]?.startedAt ?? null;
  const downAt = done ? (data.detectedAt ?? stopped) : null;
  return {
    outageMs: downAt !== null && data.verifiedAt !== null ? data.verifiedAt - downAt : null,
    lostMs: automatic && data.backupAt !== null ? Math.max((data.detectedAt ?? 0) - data.backupAt, 0) : null,
  };
}
