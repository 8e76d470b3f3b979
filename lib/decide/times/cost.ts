/** Calculates what a failover has cost: time without the service, and data. Pure. */
import type { Operation } from '../../model/operation.ts';
import { stepsAt } from '../../model/phase.ts';

export interface FailoverCost {
  /** From the first failure, or the stop of a planned move, to the copy's answer. null: there was none. */
  readonly outageMs: number | null;
  /** How old the backup was when the service failed, which is the lost work. null: none, or not known. */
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
