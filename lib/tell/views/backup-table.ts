/** Formats the output of `backup list` and `backup prune`. Pure. */

import type { BackupChoice } from '../../decide/backups/choose.ts';
import { identifyBackup, type BackupOwnerRules } from '../../decide/backups/identity.ts';
import { parseBackupNotes } from '../../decide/backups/notes.ts';
import type { PruneEntry } from '../../decide/backups/prune.ts';
import { RECENT_BACKUPS } from '../../decide/backups/to-inspect.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { INTERNAL } from '../../model/internal.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { groupBy } from '../../util/lists.ts';
import { oneLine } from '../../util/text.ts';
import { formatSpan, formatSize, formatStamp } from '../../util/units.ts';
import { table } from '../formats/tables.ts';
import { wrapLines } from '../formats/wrap.ts';

const USED = 'would be used';

/** A backup; also a row of `--json`. Times are epoch ms, sizes bytes. */
export interface BackupRow {
  readonly container: string;
  readonly volid: string;
  readonly at: number;
  readonly size: number;
  /** The copy that was backed up, according to the config in the backup. */
  readonly of: 'current' | 'retired' | 'foreign' | 'unknown';
  readonly epoch: number | null;
  /** Whether the backup has our notes. */
  readonly byProxwarden: boolean;
  readonly notes: string;
  readonly verification: string | null;
  readonly protected: boolean;
  /** Fingerprint of the backup's key, or `1`; null: not encrypted. */
  readonly encrypted: string | null;
  readonly unfinished: boolean;
  /** Restores of this backup have failed partway. */
  readonly damaged: boolean;
  /** Whether a failover would use the backup now. */
  readonly use: boolean;
  /** `would be used`, or the reason against it. */
  readonly verdict: string;
}

export function backupRow(backup: BackupView, rules: BackupOwnerRules, choice: BackupChoice): BackupRow {
  const whose = identifyBackup(backup, rules);
  const use = choice.chosen?.volid === backup.volid;
  const rejected = choice.rejected.find((r) => r.what === backup.volid)?.why;
  const whoseWhy = 'why' in whose ? whose.why : 'backup of a retired copy';
  return {
    container: rules.guest.name,
    volid: backup.volid,
    at: backup.at,
    size: backup.size,
    of: whose.kind,
    epoch: 'epoch' in whose ? whose.epoch : null,
    byProxwarden: parseBackupNotes(backup.notes)?.container === rules.guest.name,
    notes: backup.notes,
    verification: backup.verification,
    protected: backup.protected,
    encrypted: backup.encrypted,
    unfinished: backup.unfinished !== null,
    damaged: backup.damaged !== null,
    use,
    verdict: use ? `${USED}${choice.doubt === null ? '' : `; ${choice.doubt}`}` : (rejected ?? whoseWhy),
  };
}

/** Each guest's newest backups, and the older ones that matter. `rows`: newest first. */
export function recentRows<Row extends { readonly container: string }>(
  rows: readonly Row[],
  matters: (row: Row) => boolean,
): Row[] {
  return [...groupBy(rows, ({ container }) => container).values()].flatMap((own) =>
    own.filter((row, index) => index < RECENT_BACKUPS || matters(row)),
  );
}

/** Below this width, a reason does not fit beside a volid, and becomes a footnote. */
const NARROW = 120;

/** Whether the row needs no reason, because a newer backup would be used and nothing is known against this one. */
function isJustOlder(row: BackupRow, used: readonly BackupRow[]): boolean {
  const isSound = !row.damaged && !row.unfinished && row.verification !== 'failed' && row.of !== 'foreign';
  return isSound && used.some(({ container, at }) => container === row.container && at > row.at);
}

export function backupTable(rows: readonly BackupRow[], now: number, columns: number): string {
  // A single guest needs no name. With several, the date in the volid stands in for the age.
  const lastToDrop = new Set(rows.map((row) => row.container)).size === 1 ? 'GUEST' : 'AGE';
  const used = rows.filter(({ use }) => use);
  const explained =
    columns < NARROW ? rows.filter((row) => row.verdict !== USED && !isJustOlder(row, used)) : [];
  const reasons = [...new Set(explained.map(({ verdict }) => verdict))];
  const shortVerdict = (row: BackupRow): string => {
    if (!explained.includes(row)) return row.use ? 'yes' : 'older';
    return `${row.use ? 'yes' : 'no'} [${reasons.indexOf(row.verdict) + 1}]`;
  };
  const text = table(
    ['GUEST', 'VOLID', 'CREATED', 'AGE', 'SIZE', 'COPY', 'VERIFIED', 'FLAGS', 'USE'],
    rows.map((row) => [
      row.container,
      row.volid,
      formatStamp(row.at).slice(0, -3),
      formatSpan(now - row.at),
      row.unfinished ? '-' : formatSize(row.size),
      row.epoch === null ? row.of : `${row.of} (generation ${row.epoch})`,
      row.verification ?? '-',
      [
        row.damaged ? 'damaged' : '',
        row.protected ? 'protected' : '',
        row.encrypted === null ? '' : 'encrypted',
      ]
        .filter((flag) => flag !== '')
        .join(' '),
      columns < NARROW ? shortVerdict(row) : row.verdict,
    ]),
    columns,
    ['CREATED', 'FLAGS', 'VERIFIED', 'COPY', 'SIZE', lastToDrop, ...(columns < NARROW ? ['GUEST'] : [])],
  );
  return withFootnotes(text, reasons, columns);
}

function withFootnotes(text: string, reasons: readonly string[], columns: number): string {
  const footnotes = reasons.map((reason, index) => wrapLines(oneLine(`[${index + 1}] ${reason}`), columns));
  return [text, ...footnotes].join('\n');
}

/** A backup, and what prune does with it; also a row of `--json`. */
export interface PruneRow {
  readonly container: string;
  readonly volid: string;
  readonly at: number;
  readonly size: number;
  readonly remove: boolean;
  readonly why: string;
  readonly [INTERNAL]?: { readonly isProtected: boolean };
}

export function pruneRow(
  container: string,
  { backup, remove, why, isProtected = false }: PruneEntry,
): PruneRow {
  const { volid, at, size } = backup;
  return { container, volid, at, size, remove, why, [INTERNAL]: { isProtected } };
}

export function pruneTable(rows: readonly PruneRow[], columns: number): string {
  const isNarrow = columns < NARROW;
  const reasons = isNarrow ? [...new Set(rows.map(({ why }) => why))] : [];
  const text = table(
    ['GUEST', 'VOLID', 'CREATED', 'SIZE', 'ACTION', ...(isNarrow ? [] : ['REASON'])],
    rows.map((row) => [
      row.container,
      row.volid,
      formatStamp(row.at).slice(0, -3),
      formatSize(row.size),
      `${row.remove ? 'remove' : 'keep'}${isNarrow ? ` [${reasons.indexOf(row.why) + 1}]` : ''}`,
      row.why,
    ]),
    columns,
    ['SIZE', 'CREATED', ...(isNarrow ? ['GUEST'] : [])],
  );
  return withFootnotes(text, reasons, columns);
}

/** Lines about protected backups. They are never pruned, so show their size and how to unprotect them. */
export function protectedLines(rows: readonly PruneRow[]): string[] {
  return rows
    .filter((row) => row[INTERNAL]?.isProtected === true)
    .map(
      ({ container, volid, size }) =>
        `a protected backup (${formatSize(size)}) is never pruned; to release it, run ${textOf(proxwarden('backup unprotect', container, { volid }))}`,
    );
}
