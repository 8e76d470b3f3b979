/** Turns the messages that `sync` has left in the clone into notices. The outbox sends each only once. Pure. */

import { isSharedInventory } from '../../../inventory/read/shared-inventory.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { Notice } from '../../../tell/notify/facts/notices.ts';
import { DAY_MS } from '../../../util/units.ts';

/** The outbox remembers only its latest notices, so old messages are no longer offered. */
const RECENT_MS = DAY_MS;

export function syncNotices({ checkout, dir }: Inventory, host: string, now: number): Notice[] {
  return (checkout?.record.messages ?? [])
    .filter(({ at }) => now - at < RECENT_MS)
    .map(({ isWarning, title, event, ...message }) => ({
      ...message,
      key: isSharedInventory(dir) && event !== undefined ? `sync ${event}` : `sync ${message.at} ${title}`,
      title: `${title} on ${host}`,
      topic: 'needs-person',
      urgency: isWarning ? 'warning' : 'info',
      container: null,
    }));
}
