/** The boot hold of a mutual pair's node: the hold, and the drop-in that names its instance's state directory. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileDigest } from '../../../inventory/read/clone.ts';
import { HOLD_FILE, HOLD_TEXT, PAIR_FILE, PAIR_VARIABLE } from '../../../model/cluster/boot-hold.ts';
import { createDirectory } from '../../../util/directory.ts';
import { readRegularText } from '../../../util/read-file.ts';
import { managedFileStatus, removeManagedFile, writeManagedFile, writeSystemFile } from './managed-files.ts';
import { RELEASED_HOLDS } from './refresh.ts';
import { systemdQuote } from './service-files.ts';

/** `dir`: systemd's directory, here and below. */
const etcOf = (dir: string): string => join(dir, '../..');

/** Whether this is a stand-alone node that has never had that hold. An operator may have removed the hold itself. */
export function lacksPairHold(dir: string): boolean {
  const has = (path: string): boolean => existsSync(join(etcOf(dir), path));
  return has('pve') && !has('corosync/corosync.conf') && !has(PAIR_FILE);
}

/** Replaces the hold of an earlier release, unless an operator has edited it. Returns the files that were written. Throws InputError and BlockedError. */
export function addPairHold(dir: string, state: string): string[] {
  const [etc, hold] = [etcOf(dir), join(etcOf(dir), HOLD_FILE)];
  const pair = {
    name: PAIR_FILE,
    text: `[Service]\nEnvironment=${systemdQuote(`${PAIR_VARIABLE}=${state}`)}\n`,
  };
  const isOlder = RELEASED_HOLDS.includes(fileDigest(hold) ?? '') && readRegularText(hold) !== HOLD_TEXT;
  const [lacksHold, isStale] = [isOlder || !existsSync(hold), managedFileStatus(etc, pair) !== 'same'];
  createDirectory(dirname(hold), 0o755);
  if (lacksHold) writeSystemFile(hold, HOLD_TEXT);
  // Last, since it shows that the hold was added.
  if (isStale) writeManagedFile(etc, pair);
  return [...(lacksHold ? [hold] : []), ...(isStale ? [join(etc, PAIR_FILE)] : [])];
}

/** An edited hold stays, and no longer waits. Returns the files that were removed. Throws InputError. */
export function removePairHold(dir: string): string[] {
  const etc = etcOf(dir);
  if (!existsSync(join(etc, PAIR_FILE))) return [];
  const isStandalone = !existsSync(join(etc, 'corosync/corosync.conf'));
  const isOwn = isStandalone && RELEASED_HOLDS.includes(fileDigest(join(etc, HOLD_FILE)) ?? '');
  const names = [...(isOwn ? [HOLD_FILE] : []), PAIR_FILE];
  for (const name of names) removeManagedFile(etc, { name });
  return names.map((name) => join(etc, name));
}
