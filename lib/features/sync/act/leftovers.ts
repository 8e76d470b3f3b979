/** Removes what a killed git leaves in `.git`: locks, which stop later commands, and partial downloads. */

import { lstatSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import { syncPath } from '../../../inventory/read/clone.ts';
import { LockedError, trySyscall } from '../../../util/errors.ts';
import { shellWord } from '../../../util/text.ts';
import { MINUTE_MS } from '../../../util/units.ts';

/** The age is a second proof, since another user's git is not visible. */
const STALE_MS = 10 * MINUTE_MS;

export function partialDownloads(clone: string): string[] {
  return filesIn(join(clone, '.git', 'objects', 'pack'), /^(tmp_|\.tmp-)/);
}

function locksIn(clone: string): string[] {
  const git = join(clone, '.git');
  return [...filesIn(git, /\.lock$/), ...filesIn(join(git, 'refs'), /\.lock$/, true)];
}

export function removeLeftovers(clone: string): void {
  // Taking the sync's own lock has just set this time, by the clock of the same file system.
  const now = statSync(syncPath(clone, 'lock')).mtimeMs;
  const stale = [...locksIn(clone), ...partialDownloads(clone)].filter(
    (path) => Math.abs(now - (lstatSync(path, { throwIfNoEntry: false })?.mtimeMs ?? now)) > STALE_MS,
  );
  if (stale.length > 0 && !isGitRunning(clone)) for (const path of stale) rmSync(path, { force: true });
}

/** Throws LockedError. */
export function assertUnlocked(clone: string): void {
  const locks = locksIn(clone);
  if (locks.length > 0)
    throw new LockedError(`another git command has locked ${clone}`, {
      hint: `let it finish; if none is running, run \`rm ${locks.map(shellWord).join(' ')}\``,
    });
}

function filesIn(dir: string, pattern: RegExp, recursive = false): string[] {
  const names = trySyscall(() => readdirSync(dir, { encoding: 'utf8', recursive })) ?? [];
  return names.filter((name) => pattern.test(name)).map((name) => join(dir, name));
}

/** `git commit` keeps its lock for as long as the editor is open. */
function isGitRunning(clone: string): boolean {
  return filesIn('/proc', /^\d+$/).some(
    (dir) =>
      trySyscall(
        () =>
          readFileSync(join(dir, 'comm'), 'utf8').startsWith('git') &&
          (readlinkSync(join(dir, 'cwd')) + sep).startsWith(clone + sep),
      ) === true,
  );
}
