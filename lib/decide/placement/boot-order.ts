/** Orders guests by the inventory's `priority` and by the `startup` of their configs. Pure. */

import type { Startup } from '../../model/cluster/guest-config.ts';

/** This long after their restores, a copy starts although the earlier guests have not: a late start is better than none. */
export const BOOT_ORDER_WAIT_MAX_MS = 600_000;

export interface Ordered {
  readonly priority: number;
  readonly startup?: Startup | undefined;
}

/** As in Proxmox VE, guests without an order come last. */
function orderOf({ startup }: Ordered): number {
  return startup?.order ?? Number.MAX_SAFE_INTEGER;
}

export function byBootOrder(a: Ordered, b: Ordered): number {
  return a.priority - b.priority || orderOf(a) - orderOf(b);
}

/** Whether `later` waits for the start of `earlier`. Where the inventory contradicts the configs, it wins. */
export function startsBefore(earlier: Ordered, later: Ordered): boolean {
  return orderOf(earlier) < orderOf(later) && earlier.priority <= later.priority;
}
