/** Fast-forwards the work tree while the polls read a snapshot, and repairs it after an interruption. */

import { lstatSync, renameSync, rmSync } from 'node:fs';
import { relative, join } from 'node:path';
import { snapshotDir, syncPath } from '../../../inventory/read/clone.ts';
import type { SyncRecord } from '../../../model/inventory/checkout.ts';
import { syncDirectory } from '../../../util/directory.ts';
import { changedPaths, filesOf } from '../observe/history.ts';
import { GIT_TIMEOUT_MS, type Git } from '../system/git.ts';
import { withParents, contentOf, flush, incomingDir, mirror } from './files.ts';
import type { Update } from './prepare.ts';

type Applying = NonNullable<SyncRecord['applying']>;

/** An interrupted write ends at a page boundary. */
const PAGE_BYTES = 4096;
/** File times are coarser than the clock. */
const FILE_TIME_SLACK_MS = 50;

/** Saves the files of the current `commit`, and what a repair needs. */
export function saveSnapshot(clone: string, dir: string, commit: string, { kept, paths }: Update): void {
  const draft = syncPath(clone, 'work', 'snapshot');
  // The rest of the clone is linked, since a hook may use files beside the inventory directory.
  const saved = withParents([...kept].map((path) => join(relative(clone, dir), path)));
  mirror(clone, draft, { kept: saved });
  flush(draft, saved);
  flush(incomingDir(clone), paths);
  renameSync(draft, snapshotDir(clone, commit));
  syncDirectory(syncPath(clone, 'snapshots'));
}

/** `isRewritten`: the operator has accepted a history that does not contain HEAD. */
export async function moveWorkTree(
  git: Git,
  { commit, paths, merged, untracked }: Update,
  isRewritten: boolean,
): Promise<void> {
  // git accepts an edit that equals the commit only if it is staged.
  await git.forPaths(merged, 'update-index', '--add', '--remove');
  // A snapshot's hard links change the files' times, which `reset` would take for edits.
  if (isRewritten) await git.run('update-index', '-q', '--refresh');
  const merge = ['merge', '--ff-only', '--no-squash', '--no-autostash', '--no-overwrite-ignore'];
  if (untracked.length > 0) await moveAndKeep(git, commit, untracked);
  else await git.run(...(isRewritten ? ['reset', '--keep'] : merge), '--quiet', commit);
  flush(git.clone, paths);
}

/** A merge would delete the `kept` files. This fast-forward starts from a tree without them, so they never vanish. */
async function moveAndKeep(git: Git, commit: string, kept: readonly string[]): Promise<void> {
  const staging = git.withIndex(syncPath(git.clone, 'work', 'index'));
  await staging.run('read-tree', 'HEAD');
  for (const index of [staging, git]) await index.forPaths(kept, 'update-index', '--force-remove');
  await git.run('update-index', '-q', '--refresh');
  await git.run('read-tree', '-m', '-u', await staging.run('write-tree'), commit);
  await git.run('reset', '--soft', commit);
}

/** Resets the files that an unfinished fast-forward has written to HEAD. Those that were edited since are kept. */
export async function repair(git: Git, { paths }: Applying): Promise<void> {
  const { clone } = git;
  const tracked = await filesOf(git, 'HEAD');
  const staged = await changedPaths(git, '--cached');
  const differing = new Set([...staged, ...(await changedPaths(git))]);
  const written = paths.filter((path) => {
    if (tracked.has(path) && !differing.has(path)) return false;
    const [found, incoming] = [contentOf(join(clone, path)), contentOf(join(incomingDir(clone), path))];
    if (found === null) return true;
    const length = found.length % PAGE_BYTES === 0 ? found.length : undefined;
    return incoming?.subarray(0, length).equals(found) === true;
  });
  for (const path of written)
    if (!tracked.has(path) && contentOf(join(clone, path)) !== null) rmSync(join(clone, path));
  await git.forPaths(
    written.filter((path) => staged.includes(path)),
    'reset',
    '--quiet',
    'HEAD',
  );
  await git.forPaths(
    written.filter((path) => tracked.has(path)),
    'checkout',
    '--quiet',
    'HEAD',
  );
  flush(clone, written);
}

/** Removes the locks of a git that was killed. Locks from another time belong to somebody else. */
export async function removeStaleLocks(git: Git, { at }: Applying): Promise<void> {
  const branch = await git.run('rev-parse', '--symbolic-full-name', 'HEAD');
  for (const name of ['index', 'HEAD', 'ORIG_HEAD', branch]) {
    const lock = join(git.clone, '.git', `${name}.lock`);
    const lockedAt = lstatSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (lockedAt >= at - FILE_TIME_SLACK_MS && lockedAt <= at + GIT_TIMEOUT_MS) rmSync(lock, { force: true });
  }
}
