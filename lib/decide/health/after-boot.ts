/**
 * The start that PVE's autostart would make, where the inventory leaves it to ProxWarden (autostart: proxwarden). Pure.
 */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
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
  const used = Math.max(detail.lastTask?.endedAt ?? 0, record.lastHealthyAt ?? 0);
  return used < bootedAt && detail.starting === undefined
    ? `start ${guestLabel(current)} on ${current.node} because the node has booted (autostart: proxwarden)`
    : null;
}
