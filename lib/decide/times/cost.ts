/** Calculates the cost of a failover: downtime and data loss. Pure. */

import type { Operation } from '../../model/operation.ts';

export interface FailoverCost {
  /** From the first failure until the copy passed its checks. Null: no outage, as in a planned move. */
  readonly outageMs: number | null;
  /** The backup's age when the service failed, which is the data loss. Null: none, or unknown. */
  readonly lostMs: number | null;
}

export function failoverCost({ kind, status, data }: Operation): FailoverCost {
  const { detectedAt, downSince, verifiedAt, answeredAt, backupAt } = data;
  if (kind !== 'failover' || status !== 'done' || detectedAt === null)
    return { outageMs: null, lostMs: null };
  return {
    outageMs: verifiedAt === null ? null : (answeredAt ?? verifiedAt) - (downSince ?? detectedAt),
    lostMs: backupAt === null ? null : Math.max(detectedAt - backupAt, 0),
  };
}
