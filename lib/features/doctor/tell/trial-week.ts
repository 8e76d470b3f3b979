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
      ? 'Nothing was down for long enough to be told.'
      : `${counted(outages.length, 'outage')}: ${listed(
          outages.map(
            ({ guest, ms }) =>
              `${guest.name} for ${formatDuration(ms)} (${wouldBe(guest, ms, ifNodeDies[guest.name])})`,
          ),
        )}.`,
    ready.length === 0
      ? 'No test restore has passed yet: `proxwarden drill --all` tries them; then `proxwarden init --auto` lets it act by itself.'
      : `\`proxwarden init --auto\` lets it act by itself for those whose test restore has passed: ${listed(ready, 20)}.`,
  ].join(' ');
}

function wouldBe(
  { serviceGraceMs, nodeGraceMs }: ProtectedGuest,
  ms: number,
  ifNodeDies: string | undefined,
): string {
  if (ms <= Math.min(serviceGraceMs, nodeGraceMs)) return 'back before it would have acted';
  return ifNodeDies === 'blocked'
    ? 'it could not have been moved if its node was dead: `proxwarden audit` says why'
    : 'it would have been restarted or moved';
}
