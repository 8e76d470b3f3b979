/**
 * The notes line of an original whose onboot a root shell turned off while its node was down. It records the previous
 * onboot and the operations that rely on the change. It is removed when onboot is restored, or the original is retired.
 */

import { hasPrefix, parseNotesLine, formatNotesLine } from './notes-line.ts';

/** The start of the line in the config file. Proxmox VE may have encoded the colon after it. */
export const ONBOOT_MARK = 'proxwarden-onboot';
export const ONBOOT_PREFIX = `${ONBOOT_MARK}:`;

export interface OnbootNote {
  /** The onboot value to restore. */
  readonly was: boolean;
  /** Ids of the operations that rely on it. */
  readonly by: readonly string[];
}

/** Separates the operations. No operation's id contains it, and no encoding of the line changes it. */
const ID_SEPARATOR = '_';

export function formatOnbootNote({ was, by }: OnbootNote): string {
  return formatNotesLine(ONBOOT_PREFIX, [
    ['was', Number(was)],
    ['by', by.join(ID_SEPARATOR)],
  ]);
}

/** Returns the description with its onboot note replaced by `note`; null removes the note. */
export function withOnbootNote(description: string, note: OnbootNote | null): string {
  const others = description.split(/\r?\n/).filter((text) => !hasPrefix(text, ONBOOT_PREFIX));
  return [...(note === null ? [] : [formatOnbootNote(note)]), ...others].join('\n');
}

/** Reads the note; null: there is none, or it is not well-formed. */
export function parseOnbootNote(description: string): OnbootNote | null {
  const values = parseNotesLine(description, ONBOOT_PREFIX);
  const [was, by] = [values?.get('was'), values?.get('by')];
  if (by === undefined || (was !== '0' && was !== '1')) return null;
  return { was: was === '1', by: by.split(ID_SEPARATOR).filter((id) => id !== '') };
}
