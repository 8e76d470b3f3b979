/** The boot hold's files on this node. They have no managed header, since operators also paste them. */

import { dirname, join } from 'node:path';
import { fileDigest } from '../../../inventory/read/clone.ts';
import { HOLD_FILE, HOLD_FILES } from '../../../model/cluster/hold-files.ts';
import { createDirectory } from '../../../util/directory.ts';
import { trySyscall } from '../../../util/errors.ts';
import { readRegularText } from '../../../util/read-file.ts';
import { writeSystemFile } from './managed-files.ts';

/** The SHA-256 of those files in each release. */
export const RELEASED_HOLDS: readonly string[] = [
  'f8b52f2b98ac0efac34110c6c64ed587a5af5a9a6b876fcd08a96896ceea0194',
  '1d4f1c506cfce791fb85cf1b98ad9dcb9f898c4c842b6300a1fa7d1c33f023b3',
  '4149972471a753c3bb921a7e99d9c039280a9c8a8424857ba6dfd72b3ac8386e',
  '4e5fe901520e3bd1c3b0a35cc4e2a08ad48ab3c9a5a766bd0f69d8ae70a654e8',
  'c60aa4f92238b8df5fe8656196f61521aa62884be090ce4bf3dd2acebfe1afde',
];

/** `dir`: systemd's directory. */
export const etcOf = (dir: string): string => join(dir, '../..');

export function hasHold(etc: string): boolean {
  return fileDigest(join(etc, HOLD_FILE)) !== undefined;
}

/** The paths of the files that an operator has changed. */
export function editedHoldFiles(etc: string): string[] {
  return HOLD_FILES.map(({ name }) => join(etc, name)).filter((path) => {
    const digest = fileDigest(path);
    return digest !== undefined && !RELEASED_HOLDS.includes(digest);
  });
}

/** Writes the files that are missing or outdated, unless one was edited. Returns their paths. Throws InputError. */
export function updateHold(etc: string): string[] {
  if (editedHoldFiles(etc).length > 0) return [];
  return HOLD_FILES.flatMap(({ name, text }) => {
    const path = join(etc, name);
    if (trySyscall(() => readRegularText(path)) === text) return [];
    createDirectory(dirname(path), 0o755);
    writeSystemFile(path, text);
    return [path];
  });
}
