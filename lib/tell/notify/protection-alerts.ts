/** Alerts for guests that are running, but would not survive the next node failure. Pure. */

import { MOVE_WAIT_MS } from '../../act/backup/job-coverage.ts';
import type { RunResult } from '../../act/check-and-failover.ts';
import { isLeftToPeer } from '../../decide/instances.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { otherMembers } from '../../model/inventory/mutual.ts';
import type { Operation } from '../../model/operation.ts';
import { DAY_MS } from '../../util/units.ts';
import { isMoving } from './bundling.ts';
import type { Alert } from './notices.ts';
import { unverifiedAlert } from './unverified.ts';

export function dailyCheckAlerts({ state }: RunResult): Alert[] {
  return (state.ahead?.found ?? []).map(({ key, title, text, guests, isUnknown }) => {
    const alert = {
      key: `ahead ${key}` as const,
      container: null,
      title,
      text,
      parts: guests,
      reminderMs: 7 * DAY_MS,
    };
    return isUnknown === true ? unverifiedAlert(alert, 'the last check was incomplete') : alert;
  });
}

/** Alerts for copies that a backup or replication job misses. */
export function jobAlerts(
  { state, decisions }: RunResult,
  inventory: Inventory,
  running: readonly Operation[],
  now: number,
): Alert[] {
  return decisions.flatMap((decision) => {
    const { container } = decision;
    const { coverage, current } = state.containers[container] ?? {};
    if (coverage?.problem == null || coverage.vmid !== current?.vmid || isLeftToPeer(decision)) return [];
    // The other instance reports this, and its jobs cannot be changed while its node is down.
    if (otherMembers(inventory).includes(current.cluster)) return [];
    return {
      key: `jobs ${container}`,
      container,
      title: `${container}: update the jobs in Proxmox VE`,
      text: coverage.problem,
      parts: [String(coverage.vmid)],
      delayMs: isMoving({ state, running, now }) ? MOVE_WAIT_MS : 0,
      reminderMs: DAY_MS,
    };
  });
}
