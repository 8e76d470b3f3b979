/**
 * The lineage line: one machine-readable line in the description of every copy, set by the restore call itself. These
 * lines, not the state file, are the source of truth about a guest's copies.
 *
 * A description is included in backups, so a line names the cluster and vmid that it was written for. A line found
 * anywhere else belongs to somebody else's restore of our copy. The node is only where the copy was last seen.
 */

import * as z from 'zod';
import { INSTANCE_PREFIX } from './instance-note.ts';
import { hasPrefix, parseNotesLine, replaceNotesLine, formatNotesLine } from './notes-line.ts';
import { ONBOOT_PREFIX } from './onboot-note.ts';
import { formatStandby, STANDBY_PREFIX, type Standby } from './standby.ts';

/** The content of the lineage line in a copy's description. */
export const Lineage = z.object({
  container: z.string(),
  cluster: z.string(),
  node: z.string(),
  vmid: z.number().int(),
  epoch: z.number().int().min(0),
  /** The copy that this one supersedes: `pve1/101@0`. */
  supersedes: z.string(),
  operation: z.string(),
  /** The volid of the backup that the copy was restored from. */
  source: z.string(),
  /**
   * `restored`: the copy has not been started yet, and an original that returns wins. `live`: the copy wins, because
   * its start was requested, or because it took over from a stopped guest without being started.
   */
  phase: z.enum(['restored', 'live']),
  at: z.number().int(),
  /** The copy took over from a guest that an operator had stopped. This applies until the copy is started. */
  stopped: z.literal('by-hand').optional(),
  /**
   * The guest was not restored, but became current again after later copies were abandoned. `was` and `wasSince`: its
   * previous epoch, and when that began. Backups from that period belong to it.
   */
  was: z.number().int().optional(),
  wasSince: z.number().int().optional(),
  /** The superseded guest was stopped and then backed up, so that backup (`source`) contains all of its data. */
  whole: z.literal('yes').optional(),
  /** The guest's home node. It is recorded when the older copies that showed it are deleted. */
  home: z.string().optional(),
  /**
   * The copy that supersedes this guest under the original vmid (`pve1/101@2`), as in a failback. Without this field,
   * that copy would be mistaken for the original whenever its own line can't be read.
   */
  next: z.string().optional(),
  /**
   * The copy was fully restored, then abandoned before its start. It stays stopped until the guest passes its checks
   * again.
   */
  kept: z.literal('yes').optional(),
  /** An operator has adopted this guest, so it may have any vmid. The value is the guest's vmid in the inventory. */
  adopted: z.number().int().optional(),
  /** The copy was a standby, and this is the task that started its last test. */
  tested: z.string().optional(),
  /** A poll has seen the copy running, although its node's task log shows no start. */
  ran: z.literal('yes').optional(),
});
export type Lineage = z.infer<typeof Lineage>;

const PREFIX = 'proxwarden-lineage:';
/** The longest description that PVE accepts. */
export const DESCRIPTION_MAX = 8192;
/** Space for lines and fields that are added later. */
const DESCRIPTION_RESERVE = 400;

/** The tag of guests whose configs are worth reading. It is a hint, never a proof. */
export const PROXWARDEN_TAG = 'proxwarden';

/**
 * The tag of an original that a copy has superseded. A token may not be allowed to set it, so the notes record it too.
 */
export const RETIRED_TAG = `${PROXWARDEN_TAG}-retired`;

/** Whether a guest is marked as superseded, by its tag or by the sentence in its notes. */
export function isRetired({
  tags,
  description,
}: {
  readonly tags: readonly string[];
  readonly description: string;
}): boolean {
  return tags.includes(RETIRED_TAG) || /^ProxWarden: superseded by /m.test(description);
}

const FIELDS = [
  'container',
  'cluster',
  'node',
  'vmid',
  'epoch',
  'supersedes',
  'operation',
  'source',
  'phase',
  'at',
  'stopped',
  'was',
  'wasSince',
  'whole',
  'home',
  'next',
  'kept',
  'adopted',
  'tested',
  'ran',
] as const;

/** Writes the line: `proxwarden-lineage: container=dns cluster=home …`. */
export function formatLineage(line: Lineage): string {
  return formatNotesLine(
    PREFIX,
    FIELDS.map((field) => [field, line[field]]),
  );
}

/** The lineage line in a description, or null when there is none or it is not well-formed. Two lines count as none. */
export function parseLineage(description: string): Lineage | null {
  const values = parseNotesLine(description, PREFIX);
  if (values === null) return null;
  // 0.11.0 wrote `stopped` beside each `ran`.
  if (values.has('ran')) values.delete('stopped');
  const parsed = Lineage.safeParse({
    ...Object.fromEntries(values),
    vmid: Number(values.get('vmid')),
    epoch: Number(values.get('epoch')),
    at: Number(values.get('at')),
    ...(values.has('was')
      ? { was: Number(values.get('was')), wasSince: Number(values.get('wasSince')) }
      : {}),
    ...(values.has('adopted') ? { adopted: Number(values.get('adopted')) } : {}),
  });
  return parsed.success ? parsed.data : null;
}

/** Returns the description with this line, which replaces an older one. */
export function withLineage(description: string, line: Lineage): string {
  return replaceNotesLine(description, PREFIX, formatLineage(line));
}

/** Returns the user's own text, without our lines and the sentence above them. */
export function withoutLineage(description: string): string {
  return description
    .replace(SUMMARY_ABOVE_LINE, '')
    .split(/\r?\n/)
    .filter(
      (text) =>
        ![PREFIX, STANDBY_PREFIX, ONBOOT_PREFIX, INSTANCE_PREFIX].some((prefix) => hasPrefix(text, prefix)) &&
        !SUMMARY.test(text),
    )
    .join('\n')
    .trim();
}

export const SUMMARY_PREFIX = 'ProxWarden:';
const SUMMARY_ABOVE_LINE = new RegExp(
  `^${SUMMARY_PREFIX} .*(?=[\\r\\n]+(?:${PREFIX}|${STANDBY_PREFIX}))`,
  'm',
);
/** Our sentences, where no line follows. Other text with that prefix is the user's. */
const SUMMARY =
  /^ProxWarden: (?:superseded by |copy of \S+ \(was |a standby of |this is the current copy of |.*\bop-\d{8}T|.*\[…\]$)/;
/** Enough of a sentence for `isRetired`. */
const SHORT_SUMMARY = 14;
const SHORTENED = '[Shortened to fit. The previous copy and its backups have the full notes.]';

/** Whether the end of the user's text is missing from these notes. */
export function isShortened(description: string): boolean {
  return description.includes(SHORTENED);
}

/**
 * The description of a copy, a standby or a retired original: a readable sentence, the machine-readable line (if any),
 * then the user's text. If that is too long, the sentence gives way. The result may still exceed what PVE accepts,
 * unless `isFromBackup`: that text exists elsewhere, so it is shortened rather than prevent a failover.
 */
export function composeDescription(parts: {
  sentence: string;
  line: Lineage | Standby | null;
  previous: string;
  isFromBackup?: boolean;
}): string {
  const body = [
    ...(parts.line === null
      ? []
      : ['epoch' in parts.line ? formatLineage(parts.line) : formatStandby(parts.line)]),
    // It may be the claim of the operation that is writing.
    ...parts.previous.split(/\r?\n/).filter((text) => hasPrefix(text, INSTANCE_PREFIX)),
    withoutLineage(parts.previous),
  ].join('\n\n');
  const below = (sentence: string): string => `${SUMMARY_PREFIX} ${sentence}\n\n${body}`.trimEnd();
  const limit = DESCRIPTION_MAX - DESCRIPTION_RESERVE;
  const [full, short] = [below(parts.sentence), below(`${parts.sentence.slice(0, SHORT_SUMMARY)}[…]`)];
  if (full.length <= limit) return full;
  if (short.length <= DESCRIPTION_MAX) return short;
  return body.length <= DESCRIPTION_MAX || parts.isFromBackup !== true
    ? body
    : `${short.slice(0, limit).replace(/[\uD800-\uDBFF]$/, '')}\n\n${SHORTENED}`;
}

/**
 * Whether a line was written for the guest in whose notes it was found. A copy stays the same copy when it is migrated.
 * The exception is a copy that still waits for its start: only the task list of its first node can show that it is
 * unused.
 */
export function lineageMatchesGuest(
  line: Lineage,
  place: { cluster: string; node: string; vmid: number },
): boolean {
  const waits = line.phase === 'restored' && line.epoch > 0;
  return line.cluster === place.cluster && line.vmid === place.vmid && (line.node === place.node || !waits);
}
