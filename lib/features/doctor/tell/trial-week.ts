/** Reports how the outages of the first week without `auto: true` would have been handled. Pure. */

import { failoverCost } from '../../../decide/times/cost.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { EventRecord, Operation } from '../../../model/operation.ts';
import { counted, listed } from '../../../util/text.ts';
import { formatDuration } from '../../../util/units.ts';

export interface Trial {
  readonly events: readonly EventRecord[];
  readonly journals: readonly Operation[];
  /** The clusters in which a failover can work without a confirmation. */
  readonly unattended: ReadonlySet<string>;
  /** Protected guests that are not failed over automatically. */
  readonly guests: readonly ProtectedGuest[];
  /** Names of the guests that passed a test restore. */
  readonly tested: ReadonlySet<string>;
  /** The predicted outcome for each guest if its node fails. */
  readonly ifNodeDies: Readonly<Record<string, string>>;
  /** Epoch ms. */
  readonly since: number;
}

/** The message. It has the command that enables automatic failover, where that can work. */
export function trialText(trial: Trial): string {
  const outages = outagesOf(trial);
  return [
    // A node's event log lacks the outages during which that node was down, or had no quorum.
    outages.length === 0
      ? 'No guest had to be failed over.'
      : `${counted(outages.length, 'outage')}: ${listed(outages)}.`,
    adviceOf(trial),
  ].join(' ');
}

function outagesOf({ events, journals, guests, ifNodeDies, since }: Trial): string[] {
  const failovers = journals.flatMap((op) => {
    const { outageMs } = failoverCost(op);
    const { container, createdAt } = op;
    const isOwn = createdAt >= since && guests.some(({ name }) => name === container);
    return isOwn && outageMs !== null ? { container, createdAt, outageMs } : [];
  });
  const others = events.flatMap(({ kind, container, since: from, until }) => {
    const guest = guests.find(({ name }) => name === container);
    if (kind !== 'availability' || guest === undefined) return [];
    if (from === undefined || until === undefined || from < since) return [];
    if (failovers.some((op) => op.container === container && from <= op.createdAt && op.createdAt <= until))
      return [];
    return `${guest.name} for ${formatDuration(until - from)} (${wouldBe(guest, until - from, ifNodeDies[guest.name])})`;
  });
  return [
    ...failovers.map(
      ({ container, outageMs }) => `${container} for ${formatDuration(outageMs)} (failed over)`,
    ),
    ...others,
  ];
}

function adviceOf({ guests, tested, unattended }: Trial): string {
  const candidates = guests.filter(({ cluster }) => unattended.has(cluster));
  if (candidates.length === 0) return 'If a node fails, ProxWarden alerts you, and you confirm the failover.';
  const ready = candidates.filter(({ name }) => tested.has(name)).map(({ name }) => name);
  return ready.length === 0
    ? 'No test restore has passed yet. Run `proxwarden drill --all`, then `proxwarden init --auto` to enable automatic failover.'
    : `Run \`proxwarden init --auto\` to enable automatic failover for the guests that passed a test restore: ${listed(ready, 20)}.`;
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
