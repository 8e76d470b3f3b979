/** Finds the backup that a failover of each guest would use now. Pure. */

import { backupListProblem } from '../../../decide/backups/fresh-backup.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { formatDuration } from '../../../util/units.ts';
import { buildDoctorContext } from '../../doctor/decide/context.ts';
import type { DoctorFacts } from '../../doctor/decide/facts.ts';

/** From this share of the RPO on, a backup counts as late. */
const LATE = 0.8;

/** The backup that a failover would use. */
export interface Backup {
  /** `unknown`: the backups have not been listed. */
  readonly kind: 'fresh' | 'late' | 'old' | 'none' | 'unknown';
  /** Epoch ms; null: there is none, or it is not known. */
  readonly at: number | null;
  readonly rpoMs: number;
  readonly text: string;
}

/** The backups that a failover would choose. Nothing is known for guests in unreachable clusters. */
export function backupsOf(inventory: Inventory, facts: DoctorFacts): Map<string, Backup> {
  const found = new Map<string, Backup>();
  for (const { view, containers } of buildDoctorContext(inventory, facts).clusters)
    for (const { guest, choice, at } of containers) {
      if (choice === null || at === null || view === null) continue;
      const backup = choice.chosen ?? choice.tooOld;
      const rpoMs = guest.backup.maxAgeMs;
      const rpo = `limit ${formatDuration(rpoMs)}`;
      const unread = backupListProblem(facts.observation, guest, at);
      if (backup === null && unread !== null) {
        found.set(guest.name, {
          kind: 'unknown',
          at: null,
          rpoMs,
          text: `cannot list the backups: ${unread}`,
        });
        continue;
      }
      if (backup === null) {
        const why = choice.rejected[0]?.why;
        found.set(guest.name, {
          kind: 'none',
          at: null,
          rpoMs,
          text: `no usable backup${why === undefined ? '' : `: ${why}`} (age ${rpo})`,
        });
        continue;
      }
      const ageMs = Math.max(facts.at - backup.at, 0);
      found.set(guest.name, {
        kind: choice.chosen === null ? 'old' : ageMs > LATE * rpoMs ? 'late' : 'fresh',
        at: backup.at,
        rpoMs,
        text: `${formatDuration(ageMs)} old, ${rpo}`,
      });
    }
  return found;
}
