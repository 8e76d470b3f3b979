/** Recognises stopped guests that only ProxWarden will start, so that waiting for them is pointless. Pure. */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOf, detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';

/**
 * Why the current copy should be started now, as a sentence: its node has booted and responds, the copy is stopped, and
 * it has not been started or stopped since the boot. Null: it should not. (An earlier manual stop is detected by the
 * health verdict.)
 */
export function startAfterBootReason(
  { mode, failover }: ProtectedGuest,
  current: Copy | null,
  record: Pick<GuestState, 'lastHealthyAt'>,
  observation: Observation,
): string | null {
  if (mode !== 'protect' || failover.autostart !== 'proxwarden' || current === null) return null;
  const view = observation.clusters[current.cluster];
  const node = view?.nodes.find((n) => n.name === current.node);
  const detail = detailOf(view, current);
  if (view?.via == null || node?.apiAnswers !== true || detail?.status !== 'stopped') return null;
  // Until the node has reported, lists show its old state.
  if (node.uptimeSeconds === null) return null;
  const bootedAt = view.at - node.uptimeSeconds * 1000;
  // The task log is the better evidence, since an older copy may have passed the checks.
  const used = detail.lastTask?.endedAt ?? record.lastHealthyAt ?? 0;
  return used < bootedAt && detail.starting === undefined
    ? `start ${guestLabel(current)} on ${current.node} because the node has booted (autostart: proxwarden)`
    : null;
}

/** The same for a current copy whose lost config has been put back, with onboot=0. That is tried once. */
export function startAfterLostConfigReason(
  { mode }: ProtectedGuest,
  current: Copy | null,
  { configLostAt, restartedAt }: Pick<GuestState, 'configLostAt' | 'restartedAt'>,
  observation: Observation,
): string | null {
  if (mode !== 'protect' || current === null || configLostAt === undefined) return null;
  const detail = detailOfCopy(observation, current);
  if (detail?.status !== 'stopped' || detail.starting !== undefined) return null;
  return (restartedAt ?? 0) < configLostAt
    ? `start ${guestLabel(current)} on ${current.node} because its lost config is back`
    : null;
}
