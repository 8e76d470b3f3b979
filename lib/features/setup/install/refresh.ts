/**
 * Brings installed files up to this version. The settings come from those files alone, because a package must also
 * upgrade without quorum, without pmxcfs, and with an invalid inventory.
 */

import { join } from 'node:path';
import { SERVICE_FILES } from '../../../system/service-paths.ts';
import { BlockedError, trySyscall } from '../../../util/errors.ts';
import { readRegularText } from '../../../util/read-file.ts';
import { editedHoldFiles, etcOf, hasHold, updateHold } from './hold.ts';
import { managedFileStatus, writeManagedFile } from './managed-files.ts';
import { serviceFiles, SYNC_FILES, type ServiceConfig, type SyncConfig } from './service-files.ts';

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
  const etc = etcOf(dir);
  if (!hasHold(etc)) return result;
  return {
    written: [...result.written, ...updateHold(etc)],
    kept: [...result.kept, ...editedHoldFiles(etc)],
  };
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
