/**
 * A kept archive is the backup of an original that a failback overwrites. It has the data that was written after the
 * last backup before a failover, and none of what the copies wrote since. So it is newer than the backups around it,
 * but must never be chosen for a failover. Its notes identify it, and the state lists it for `status`.
 */

import { getOwn } from '../../util/lists.ts';
import { guestLabel } from '../cluster/guest-kind.ts';
import type { Copy } from '../decision.ts';
import type { State } from '../state/state.ts';

/** Why a kept archive is no candidate for a failover. */
export const KEPT_ARCHIVE_REASON = 'the kept archive of a replaced original, which lacks all later data';

/** The name under which an operator accepts that the archive could not be verified. */
export const UNVERIFIED = 'unverified';

/** The stored names of the steps that create and verify the archive. */
export const ARCHIVE_STEPS = {
  create: 'archive original',
  test: 'test archive',
  removeTestCopy: 'delete test copy',
} as const;

/** One line, since the lists of a Proxmox Backup Server show only the first. */
export function keptArchiveNotes(guest: string, original: Copy): string {
  return `${markOf(guest, original.cluster)} ${guestLabel(original)} on ${original.node} as it was before a failback. Not for failovers. Protected until: proxwarden cleanup ${guest}`;
}

const PREFIX = 'ProxWarden: kept archive of ';

function markOf(guest: string, cluster: string): string {
  return `${PREFIX}${guest} in ${cluster}:`;
}

export function isKeptArchive(notes: string): boolean {
  return notes.includes(PREFIX);
}

export function isKeptArchiveOf(
  notes: string,
  { name, cluster }: { readonly name: string; readonly cluster: string },
): boolean {
  return notes.includes(markOf(name, cluster));
}

/** The volids of the guest's kept archives that are still protected, as the state records them. */
export function recordedArchives({ keptArchives }: Pick<State, 'keptArchives'>, guest: string): string[] {
  return getOwn(keptArchives, guest) ?? [];
}
