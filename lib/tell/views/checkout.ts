/** Warns in `status` and on the status page that merged changes do not arrive. Pure. */

import { isSyncOverdue } from '../../model/inventory/checkout.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { formatAgo } from '../../util/units.ts';

const INTERRUPTED_MS = 60_000;

export function syncWarnings({ checkout }: Pick<Inventory, 'checkout'>, now: number): string[] {
  if (checkout === undefined) return [];
  const { refusal, outage, exposure, applying, ranAt } = checkout.record;
  return [
    ...[refusal, outage, exposure].flatMap((problem) => problem?.text ?? []),
    ...(applying !== null && now - ranAt > INTERRUPTED_MS ? ['the last sync was interrupted'] : []),
    ...(isSyncOverdue(checkout.record, now) ? [`the last sync was ${formatAgo(ranAt, now)}`] : []),
  ].map((text) => `${text}; run ${textOf(proxwarden('sync'))}`);
}
