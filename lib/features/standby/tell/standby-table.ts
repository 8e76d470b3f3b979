/** Formats the table of standbys. Pure. */
import type { StandbyOverview } from '../../../decide/standby/overview.ts';
import { formatSize, formatSpan } from '../../../util/units.ts';
import { table } from '../../../tell/formats/tables.ts';

export function standbyTable(rows: readonly StandbyOverview[], now: number, columns: number): string {
  return table(
    ['GUEST', 'NODE', 'VMID', 'BACKUP', 'SIZE', 'STATE'],
    rows.map(({ container, ready, notes }) => [
      container,
      ready?.node ?? '-',
      ready === null ? '-' : String(ready.vmid),
      ready === null ? '-' : `${formatSpan(now - ready.backupAt)} ago`,
      ready?.bytes == null ? '-' : formatSize(ready.bytes),
      notes.length === 0 ? 'ready' : notes.join('; '),
    ]),
    columns,
    ['SIZE', 'VMID'],
  );
}
