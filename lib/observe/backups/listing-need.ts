/** Chooses the failing guests whose backups a poll lists. A listing may take 30 s, and occupies an API worker. */

import type { Assessment } from '../../decide/decision-input.ts';
import { graceLeftMs } from '../../decide/health/grace.ts';
import { sickNodeOf } from '../../decide/health/sick-node.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import type { ObserveInput } from '../input.ts';

/** A grace period that ends this soon may be over when the poll decides. */
const POLL_MS = 20_000;

/** Whether the decision on a guest that has reached its failure threshold, or the protection of its backup, needs them. */
export function needsBackups(
  { guest, copies: { current } }: Assessment,
  observation: Observation,
  { state, focus, busy, runtime }: ObserveInput,
): boolean {
  if (busy?.has(guest.name) === true) return false;
  const record = state.containers[guest.name];
  if (focus !== undefined || record === undefined || current === null) return true;
  const node = observation.clusters[current.cluster]?.nodes.find(({ name }) => name === current.node);
  if (node?.online !== true || node.apiAnswers !== true) return true;
  if (outdatedCopy(observation, current) !== undefined) return true;
  if (guest.mode !== 'protect') return false;
  const now = runtime.clock.now();
  const staysInPlace = !guest.failover.auto || (guest.failover.restart > 0 && record.restartedAt === null);
  // The advice to leave a sick node names the data loss.
  const mayBeNode =
    detailOfCopy(observation, current)?.isHung === true ||
    sickNodeOf(guest.name, { state, now }, { maxAgeMs: Infinity }) !== null ||
    Object.values(state.containers).some(
      ({ stopFailed, backupFailed }) =>
        Math.max(stopFailed?.at ?? 0, backupFailed?.at ?? 0) >= (record.downSince ?? now),
    );
  if (record.down) return record.kept === undefined || mayBeNode || (!staysInPlace && record.error === null);
  return !staysInPlace && graceLeftMs(guest, record.streak, now) <= POLL_MS;
}
