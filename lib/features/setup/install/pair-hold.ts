/** The boot hold of a mutual pair's node: the hold, and the drop-in that names its instance's state directory. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { HOLD_FILES, PAIR_FILE, PAIR_VARIABLE } from '../../../model/cluster/hold-files.ts';
import { editedHoldFiles, etcOf, updateHold } from './hold.ts';
import { managedFileStatus, removeManagedFile, writeManagedFile } from './managed-files.ts';
import { systemdQuote } from './service-files.ts';

/** Whether this is a stand-alone node that has never had that hold. An operator may have removed the hold itself. `dir`: systemd's directory. */
export function lacksPairHold(dir: string): boolean {
  const has = (path: string): boolean => existsSync(join(etcOf(dir), path));
  return has('pve') && !has('corosync/corosync.conf') && !has(PAIR_FILE);
}

/** Replaces the hold of an earlier release, unless an operator has edited it. Returns the files that were written. Throws InputError and BlockedError. */
export function addPairHold(dir: string, state: string): string[] {
  const etc = etcOf(dir);
  const pair = {
    name: PAIR_FILE,
    text: `[Service]\nEnvironment=${systemdQuote(`${PAIR_VARIABLE}=${state}`)}\n`,
  };
  const isStale = managedFileStatus(etc, pair) !== 'same';
  const written = updateHold(etc);
  // Last, since it shows that the hold was added.
  if (isStale) writeManagedFile(etc, pair);
  return [...written, ...(isStale ? [join(etc, PAIR_FILE)] : [])];
}

/** An edited hold stays, and no longer waits. Returns the files that were removed. Throws InputError. */
export function removePairHold(dir: string): string[] {
  const etc = etcOf(dir);
  if (!existsSync(join(etc, PAIR_FILE))) return [];
  const isStandalone = !existsSync(join(etc, 'corosync/corosync.conf'));
  const own = isStandalone && editedHoldFiles(etc).length === 0 ? HOLD_FILES.toReversed() : [];
  const names = [...own.map(({ name }) => name).filter((name) => existsSync(join(etc, name))), PAIR_FILE];
  for (const name of names) removeManagedFile(etc, { name });
  return names.map((name) => join(etc, name));
}
