/**
 * Brings installed files up to this version. The settings come from those files alone, because a package must also
 * upgrade without quorum, without pmxcfs, and with an invalid inventory.
 */

import { join } from 'node:path';
import { fileDigest } from '../../../inventory/read/clone.ts';
import { HOLD_FILE, HOLD_TEXT } from '../../../model/cluster/boot-hold.ts';
import { SERVICE_FILES } from '../../../system/service-paths.ts';
import { BlockedError, trySyscall } from '../../../util/errors.ts';
import { readRegularText } from '../../../util/read-file.ts';
import { managedFileStatus, writeManagedFile, writeSystemFile } from './managed-files.ts';
import { serviceFiles, SYNC_FILES, type ServiceConfig, type SyncConfig } from './service-files.ts';

/** The SHA-256 of the boot hold of each release. The hold has no managed header, since operators also paste it. */
export const RELEASED_HOLDS: readonly string[] = [
  'f8b52f2b98ac0efac34110c6c64ed587a5af5a9a6b876fcd08a96896ceea0194',
  '1d4f1c506cfce791fb85cf1b98ad9dcb9f898c4c842b6300a1fa7d1c33f023b3',
  '4149972471a753c3bb921a7e99d9c039280a9c8a8424857ba6dfd72b3ac8386e',
];

export interface Refreshed {
  readonly written: string[];
  /** Files that an operator has edited. */
  readonly kept: string[];
}

/** `dir`: systemd's directory. Creates no file, and leaves the units of another `program` alone. Throws InputError. */
export function refreshFiles(dir: string, program: string): Refreshed {
  const result: Refreshed = { written: [], kept: [] };
  const config = serviceConfigOf(textOf(join(dir, SERVICE_FILES.systemd[0])));
  const sync = syncConfigOf(textOf(join(dir, SYNC_FILES.systemd[0])));
  for (const file of config?.program === program ? serviceFiles('systemd', config, sync) : [])
    try {
      if (managedFileStatus(dir, file) !== 'older') continue;
      writeManagedFile(dir, file);
      result.written.push(join(dir, file.name));
    } catch (error) {
      if (!(error instanceof BlockedError)) throw error;
      result.kept.push(join(dir, file.name));
    }
  const hold = join(dir, HOLD_FILE.replace('systemd/system/', ''));
  const digest = fileDigest(hold);
  if (digest === undefined || textOf(hold) === HOLD_TEXT) return result;
  const isUnedited = RELEASED_HOLDS.includes(digest);
  if (isUnedited) writeSystemFile(hold, HOLD_TEXT);
  (isUnedited ? result.written : result.kept).push(hold);
  return result;
}

function textOf(path: string): string {
  return trySyscall(() => readRegularText(path)) ?? '';
}

function serviceConfigOf(unit: string): ServiceConfig | null {
  const [node, program] = commandOf(unit);
  const [user] = valuesOf(unit, 'User');
  const [inventory, state] = [flagOf(unit, '--inventory'), flagOf(unit, '--state')];
  if (node === undefined || program === undefined || user === undefined) return null;
  if (inventory === undefined || state === undefined) return null;
  return {
    user,
    node,
    program,
    inventory,
    state,
    every: flagOf(unit, '--every') ?? null,
    writes: valuesOf(unit, 'ReadWritePaths'),
    // A unit shows only whether one of these files is in a home directory.
    reads: valuesOf(unit, 'ProtectHome').includes('read-only') ? ['/home/'] : [],
    allowedHooks:
      valuesOf(unit, 'Environment').flatMap(
        (pair) => /^PROXWARDEN_ALLOWED_HOOKS=(.*)/.exec(pair)?.[1] ?? [],
      )[0] ?? '',
    confined: valuesOf(unit, 'ProtectSystem').length > 0,
  };
}

function syncConfigOf(unit: string): SyncConfig | null {
  const [owner] = valuesOf(unit, 'User');
  const [clone] = valuesOf(unit, 'ReadWritePaths');
  const service = flagOf(unit, '--service');
  return owner === undefined || clone === undefined || service === undefined
    ? null
    : { owner, clone, service };
}

/** The words of all lines with that key. Reverses the quoting of service-files.ts. */
function valuesOf(unit: string, key: string): string[] {
  return unit
    .split('\n')
    .filter((line) => line.startsWith(`${key}=`))
    .flatMap((line) => line.slice(key.length + 1).match(/"[^"]*"|\S+/g) ?? [])
    .map((word) => word.replaceAll('"', '').replaceAll('%%', '%'));
}

function commandOf(unit: string): string[] {
  return valuesOf(unit, 'ExecStart').map((word) => word.replaceAll('$$', '$'));
}

function flagOf(unit: string, flag: string): string | undefined {
  return commandOf(unit).find((_, index, words) => words[index - 1] === flag);
}
