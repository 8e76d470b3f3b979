/** Explains to an operator why a failure has had no effect. Pure. */

import { nextCountAt } from '../../decide/health/counts.ts';
import { mayRestart } from '../../model/inventory/consent.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { listed } from '../../util/text.ts';
import { formatDuration } from '../../util/units.ts';
import type { StatusRow } from './status-table.ts';

interface Polled {
  readonly inventory: Inventory;
  readonly state: State;
  readonly rows: readonly StatusRow[];
}

/** For a poll that counts failures, and began at `since`. */
export function uncountedLines({ inventory, state, rows }: Polled, since: number, now: number): string[] {
  return rows.flatMap(({ container: name, verdict, maintenance }) => {
    const [guest, record] = [inventory.guests[name], state.containers[name]];
    if (verdict !== 'unhealthy' || guest === undefined || record === undefined) return [];
    if (maintenance !== null) return `${name}: failures are not counted until its maintenance ends`;
    const { countedAt, failures } = record;
    if (countedAt === null || countedAt >= since || failures >= guest.failureThreshold) return [];
    const dueAt = nextCountAt(guest, countedAt);
    if (dueAt <= since) return [];
    const left = formatDuration(Math.max(Math.ceil((dueAt - now) / 1000), 1) * 1000);
    return `${name}: this failure was not counted, because polls count only once in half an interval (${formatDuration(dueAt - countedAt)}); the next one counts in ${left}`;
  });
}

/** An alert names only what helps now, so this line is for a terminal. */
export function autoOffLines({ inventory, state, rows }: Polled): string[] {
  const names = rows.flatMap(({ container: name, verdict, mode }) => {
    const { down = false, streak } = state.containers[name] ?? {};
    const hasFailed =
      down && verdict === 'unhealthy' && streak?.kind !== 'silent' && streak?.unproven !== true;
    const guest = inventory.guests[name];
    return hasFailed && mode === 'protect' && guest !== undefined && !mayRestart(guest.failover) ? name : [];
  });
  return names.length === 0
    ? []
    : [
        `to restart or move ${listed(names)} automatically, set failover.auto: true in the inventory; failover.autoRestart: true allows only the restart`,
      ];
}
