/** Reports how the outages of the first week without `auto: true` would have been handled. Pure. */

import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { EventRecord } from '../../../model/operation.ts';
import { counted, listed } from '../../../util/text.ts';
import { formatDuration } from '../../../util/units.ts';

export interface Trial {
  readonly events: readonly EventRecord[];
  /** Protected guests that are not failed over automatically. */
  readonly guests: readonly ProtectedGuest[];
  /** Names of the guests that passed a test restore. */
  readonly tested: ReadonlySet<string>;
  /** The predicted outcome for each guest if its node fails. */
  readonly ifNodeDies: Readonly<Record<string, string>>;
  /** Epoch ms. */
  readonly since: number;
}

/** The message, with the command that enables automatic failover. */
export function trialText({ events, guests, tested, ifNodeDies, since }: Trial): string {
  const outages = events.flatMap((event) => {
    const guest = guests.find(({ name }) => name === event.container);
    if (event.kind !== 'availability' || guest === undefined) return [];
    if (event.since === undefined || event.until === undefined || event.since < since) return [];
    return [{ guest, ms: event.until - event.since }];
  });
  const ready = guests.filter(({ name }) => tested.has(name)).map(({ name }) => name);
  return [
    outages.length === 0
      ? 'No outage lasted long enough for an alert.'
      : `${counted(outages.length, 'outage')}: ${listed(
          outages.map(
            ({ guest, ms }) =>
              `${guest.name} for ${formatDuration(ms)} (${wouldBe(guest, ms, ifNodeDies[guest.name])})`,
          ),
        )}.`,
    ready.length === 0
      ? 'No test restore has passed yet. Run `proxwarden drill --all`, then `proxwarden init --auto` to enable automatic failover.'
      : `Run \`proxwarden init --auto\` to enable automatic failover for the guests that passed a test restore: ${listed(ready, 20)}.`,
  ].join(' ');
}

function wouldBe(
  { serviceGraceMs, nodeGraceMs }: ProtectedGuest,
  ms: number,
  ifNodeDies: string | undefined,
): string {
  if (ms <= Math.min(serviceGraceMs, nodeGraceMs)) return 'recovered within the grace period';
  return ifNodeDies === 'blocked'
    ? 'a failover from a failed node would have been blocked; see `proxwarden audit`'
    : 'would have been restarted or failed over';
}
