/**
 * Computes fingerprints of the programs that an inventory names, since a pull request could make the ProxWarden host
 * execute different ones.
 */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import type { ProtectedGuest, Inventory } from '../model/inventory/inventory.ts';
import type { ProbeSpec } from '../model/inventory/probe.ts';
import { localPartOf } from './read/shared-inventory.ts';

/** Absolute paths of all programs that an inventory names. */
export function inventoryPrograms({ clusters, guests, notify }: Inventory): string[] {
  const paths = new Set<string>();
  for (const { canaries } of Object.values(clusters)) for (const path of execPaths(canaries)) paths.add(path);
  for (const guest of Object.values(guests)) for (const path of guestPrograms(guest)) paths.add(path);
  for (const { via } of notify.to) if (via.kind === 'exec') paths.add(via.path);
  return [...paths];
}

/** The programs that are run for one guest. */
export function guestPrograms({ checks, hooks }: Pick<ProtectedGuest, 'checks' | 'hooks'>): string[] {
  return [...execPaths(checks), ...[...hooks.before, ...hooks.after].map(({ path }) => path)];
}

export function execPaths(probes: readonly ProbeSpec[]): string[] {
  return probes.flatMap((probe) => (probe.kind === 'exec' ? [probe.path] : []));
}

/** The programs' SHA-256 by path, relative if the program is in the inventory directory. Runs nothing. */
export function programDigests(inventory: Inventory): Record<string, string> {
  return Object.fromEntries(
    inventoryPrograms(inventory).map((path) => [programName(path, inventory.dir), digestOfProgram(path)]),
  );
}

/** The name that `programDigests` gives to a program. */
export function programName(path: string, dir: string): string {
  const relativePath = relative(localPartOf(dir), path);
  return relativePath.startsWith('..') ? path : relativePath;
}

/** Throws the system's error when the program can't be read. */
export function digestOfProgram(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}
