/**
 * Recognises backups that cannot be read to the end. Backup lists don't show this; only a restore that fails inside the
 * archive does. The finding is stored in the state and in the backup's notes, where other ProxWarden hosts see it.
 * Pure.
 */

import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { withMark } from '../../model/copies/witness-mark.ts';
import type { State } from '../../model/state/state.ts';
import { foreignText } from '../../util/text.ts';
import { formatSize } from '../../util/units.ts';

export interface ArchiveReadError {
  /** The error at which the restore failed. */
  readonly why: string;
  /**
   * The backup server itself lacks part of the backup, so every node will fail. Otherwise the node may have misread it.
   */
  readonly gone: boolean;
}

/**
 * Messages of the Proxmox Backup Server's client about bad chunks (recordings/pbs). A verification renames corrupt
 * ones.
 */
const CHUNK_ERRORS: readonly (readonly [pattern: RegExp, error: ArchiveReadError])[] = [
  [
    /reading file ".*\/\.chunks\/.*" failed: No such file/,
    { why: 'the backup server lacks a chunk of it', gone: true },
  ],
  [/Failed to parse chunk \w+ - blob too small/, { why: 'the backup server has an empty chunk', gone: true }],
  [/Failed to parse chunk|Data blob has wrong CRC/, { why: 'a chunk has a wrong checksum', gone: false }],
];

/** Messages of the decompression and extraction tools about a truncated or corrupt archive. */
const CORRUPT_ARCHIVE_ERRORS = [
  /premature end|short vma extent/i,
  /unexpected (end of file|EOF)/i,
  /(crc|checksum|digest|length) (error|mismatch)/i,
  /(doesn't|does not) match checksum/i,
  /corrupt(ed|ion)|invalid compressed data|compressed data violation|not in (gzip|lzop) format|unsupported (frame|format)/i,
  /does not look like a tar archive/i,
  /unable to read chunk|missing chunk|wrong (crc|digest|chunk)/i,
];
/** Messages about problems with the storage, the network or the target. The archive may then be intact. */
const ENVIRONMENT_ERRORS =
  /input\/output error|stale file handle|timed? ?out|transport endpoint|connection|broken pipe|no route to host|host is down|no space left|quota exceeded|cannot allocate memory|no such device|permission denied|interrupted by signal|received interrupt|read-only file system/i;

/** Finds the error in a failed restore's log that indicates a damaged archive; null: the archive may be intact. */
export function readErrorIn(log: readonly string[]): ArchiveReadError | null {
  if (log.some((line) => ENVIRONMENT_ERRORS.test(line))) return null;
  const chunk = CHUNK_ERRORS.find(([pattern]) => log.some((line) => pattern.test(line)));
  if (chunk !== undefined) return chunk[1];
  const line = log.find((each) => CORRUPT_ARCHIVE_ERRORS.some((pattern) => pattern.test(each)));
  return line === undefined ? null : { why: line.trim(), gone: false };
}

/** The digest of the chunk at which a restore from a backup server failed; null: the log names none. */
export function badChunkIn(log: readonly string[]): string | null {
  const line = log.find((each) => CHUNK_ERRORS.some(([pattern]) => pattern.test(each)));
  return /[0-9a-f]{64}/.exec(line ?? '')?.[0] ?? null;
}

/** A backup reuses the chunks of its group's newest snapshot without checking them, unless that has failed to verify. */
export function verificationAdvice(volid: string): string {
  const group = /(?:ct|vm)\/\d+/.exec(volid)?.[0] ?? volid;
  return `new backups inherit the damage until you verify the newest snapshot of ${group} on the backup server (Datastore > Content)`;
}

/** Whether the state lists the backup as damaged. */
export function isMarkedDamaged({ damagedBackups }: Pick<State, 'damagedBackups'>, volid: string): boolean {
  return (damagedBackups[volid] ?? damagedBackups[archiveOf(volid)]) !== undefined;
}

const DAMAGE_MARK = 'ProxWarden: damaged, ';
/** Separates our mark from the rest of the line. */
const MARK_SEPARATOR = ' | ';
const LINE_MAX = 200;

/**
 * Returns a backup's notes with our mark at the beginning of their first line, since lists of a Proxmox Backup Server
 * show only that line. The old text stays.
 */
export function withDamageMark(notes: string, why: string): string {
  if (parseDamageMark(notes) !== null) return notes;
  const mark = `${DAMAGE_MARK}${why.replaceAll(/[\s|]+/g, ' ').slice(0, LINE_MAX)}`;
  return notes === '' ? mark : `${mark}${MARK_SEPARATOR}${notes}`;
}

/** The damage that a ProxWarden host has recorded in the notes; null: none. Earlier versions used a separate line. */
export function parseDamageMark(notes: string): string | null {
  const line = notes.split(/\r?\n/).find((each) => each.startsWith(DAMAGE_MARK));
  const reason = line?.slice(DAMAGE_MARK.length).split(MARK_SEPARATOR, 1)[0];
  return reason === undefined ? null : foreignText(reason, 1000);
}

/** The first line as it was before any mark. */
export function firstLineWithoutMark(notes: string): string {
  const [line = ''] = withMark(notes, null).split(/\r?\n/, 1);
  return line.startsWith(DAMAGE_MARK) && line.includes(MARK_SEPARATOR)
    ? line.slice(line.indexOf(MARK_SEPARATOR) + MARK_SEPARATOR.length)
    : line;
}

/** A guest may shrink, but hardly to less than a quarter of its size within a few backups. */
export const MIN_SIZE_RATIO = 0.25;
const NEIGHBOURS = 4;

/**
 * Why a backup's size suggests that it is incomplete: it is far smaller than the backups closest in time. Null: it is
 * not, or there are fewer than two such backups.
 */
export function suspiciousSize(backup: BackupView, all: readonly BackupView[]): string | null {
  const distance = (other: BackupView): number => Math.abs(other.at - backup.at);
  const sizes = all
    .filter(
      (b) =>
        b.volid !== backup.volid &&
        b.vmid === backup.vmid &&
        b.storage === backup.storage &&
        b.cluster === backup.cluster &&
        b.unfinished === null &&
        b.damaged === null,
    )
    .toSorted((a, b) => distance(a) - distance(b))
    .slice(0, NEIGHBOURS)
    .map((b) => b.size)
    .toSorted((a, b) => a - b);
  const middle = sizes[Math.floor(sizes.length / 2)];
  if (sizes.length < 2 || middle === undefined || backup.size >= middle * MIN_SIZE_RATIO) return null;
  return `the backup may be truncated (${formatSize(backup.size)}, while the others are about ${formatSize(middle)})`;
}
