/** Builds the inventory that a commit and the local edits would give, outside of the work tree, and validates it. */

import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { loadInventory, loadInventoryDirectory, InventoryError } from '../../../inventory/load.ts';
import { formatProblem } from '../../../inventory/problems.ts';
import { inventoryPrograms } from '../../../inventory/program-digests.ts';
import { syncPath } from '../../../inventory/read/clone.ts';
import { type InventoryDirectory, isInventoryFile, readSnapshot } from '../../../inventory/read/files.ts';
import { findUnreadFiles } from '../../../inventory/read/unread-files.ts';
import { privateFiles, secretLocations } from '../../../inventory/secret-locations.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { whyCommitIsTooLarge } from '../../../system/commit-limits.ts';
import { BlockedError, InputError } from '../../../util/errors.ts';
import { listed, shellWord } from '../../../util/text.ts';
import type { ChangedFiles } from '../decide/messages.ts';
import { accessProblems } from '../observe/access.ts';
import { changedPaths, filesOf } from '../observe/history.ts';
import type { Service } from '../observe/service.ts';
import type { Git } from '../system/git.ts';
import { incomingDir, contentOf, isUtf8Name, mirror, removeTree, withParents } from './files.ts';

export interface Update {
  readonly commit: string;
  /** The files that git will write or delete, relative to the clone. */
  readonly paths: readonly string[];
  /** The local edits that the commit contains exactly. */
  readonly merged: readonly string[];
  /** The secrets that the commit removes from git. They stay in the work tree. */
  readonly untracked: readonly string[];
  /** What a snapshot has to preserve, relative to the inventory directory. */
  readonly kept: ReadonlySet<string>;
  readonly inventory: Inventory;
  /** The directory in which it was validated. */
  readonly candidate: string;
  readonly files: ChangedFiles;
}

/** Those of the clone's paths that are in `dir`, relative to `dir`. */
export function pathsWithin(clone: string, dir: string, paths: Iterable<string>): string[] {
  return [...paths]
    .map((path) => join(clone, path))
    .flatMap((path) => (path.startsWith(dir + sep) ? [relative(dir, path)] : []));
}

/** Null: it is invalid, which the next commit may fix. */
export function currentInventory(dir: string, service: Service): Inventory | null {
  try {
    return loadInventory(dir, service);
  } catch (error) {
    if (error instanceof InventoryError) return null;
    throw error;
  }
}

/** Rejects with BlockedError for a conflict, and with InputError for an inventory that the service cannot use. */
export async function prepareUpdate(
  git: Git,
  commit: string,
  {
    dir,
    service,
    current,
  }: { readonly dir: string; readonly service: Service; readonly current: Inventory | null },
): Promise<Update> {
  const { clone } = git;
  const excess = await whyCommitIsTooLarge(git.$, clone, commit);
  if (excess !== null)
    throw new InputError(excess, {
      hint: `revert it, or check the free space and run ${git.advice(`merge --ff-only ${commit}`)}, then \`proxwarden validate\``,
    });
  const [before, after] = [await filesOf(git, 'HEAD'), await filesOf(git, commit)];
  const untracked = (current === null ? [] : privateFiles(current))
    .filter((path) => existsSync(path))
    .map((path) => relative(clone, path))
    .filter((path) => before.has(path) && !after.has(path));
  const changed = (await changedPaths(git, 'HEAD', commit)).filter(
    (path) => isUtf8Name(path) && !untracked.includes(path),
  );
  for (const name of pathsWithin(clone, dir, after))
    if (!isUtf8Name(name) && !name.includes(sep) && isInventoryFile(name))
      throw new InputError(`the file name ${name} is not UTF-8`, { hint: 'rename the file in a new commit' });
  const written = changed.filter((path) => after.has(path));
  removeTree(syncPath(clone, 'work'));
  mkdirSync(incomingDir(clone), { recursive: true });
  const staging = git.withIndex(syncPath(clone, 'work', 'index'));
  await staging.run('read-tree', commit);
  await staging.forPaths(written, 'checkout-index', `--prefix=${incomingDir(clone)}/`);
  const merged = await mergedEdits(git, changed, before);

  const kept = withParents([
    ...pathsWithin(clone, dir, [...before, ...after]),
    ...readdirSync(dir).filter(isInventoryFile),
  ]);
  const proposed = syncPath(clone, 'work', 'proposed');
  const candidate = join(proposed, relative(clone, dir));
  mirror(dir, candidate, { kept, omitted: new Set(pathsWithin(clone, dir, changed)) });
  await staging.forPaths(written, 'checkout-index', '--force', `--prefix=${proposed}/`);
  const deleted = changed.filter((path) => !after.has(path)).map((path) => join(clone, path));
  const inventory = namingDeletions(deleted, current, () =>
    usableInventory(readSnapshot(dir, candidate), current, service, (path) =>
      path.startsWith(dir + sep) ? join(candidate, relative(dir, path)) : path,
    ),
  );
  const inside = pathsWithin(clone, dir, written);
  const named = new Set(namedFiles(inventory));
  return {
    commit,
    paths: changed.filter((path) => !merged.includes(path)),
    merged,
    untracked,
    kept,
    inventory,
    candidate,
    files: {
      used: inside.filter((path) => named.has(join(dir, path))),
      unread: findUnreadFiles(candidate).filter((path) => inside.includes(path)),
    },
  };
}

function namedFiles(inventory: Inventory): string[] {
  return [...inventoryPrograms(inventory), ...secretLocations(inventory).files];
}

/** The loader would call a file missing that the owner can see in the clone. */
function namingDeletions(
  deleted: readonly string[],
  current: Inventory | null,
  load: () => Inventory,
): Inventory {
  try {
    return load();
  } catch (error) {
    const used = (current === null ? [] : namedFiles(current)).filter((path) => deleted.includes(path));
    if (!(error instanceof InventoryError) || used.length === 0) throw error;
    throw new InputError(`it deletes ${listed(used)}; ${error.problems.map(formatProblem).join('; ')}`, {
      hint: 'restore what the inventory still uses in a new commit',
    });
  }
}

/** `locate` finds a file that is not in place yet. Throws InputError if the service could not use the inventory. */
export function usableInventory(
  folder: InventoryDirectory,
  current: Inventory | null,
  service: Service,
  locate: (path: string) => string,
): Inventory {
  const inventory = folder.withdrawn === true ? null : loadInventoryDirectory(folder, service.env).inventory;
  const hadNone = current !== null && Object.keys(current.guests).length === 0;
  if (inventory === null || (Object.keys(inventory.guests).length === 0 && !hadNone))
    throw new InputError('its inventory has no guests', {
      hint: 'push a commit that restores them; to stop protecting a guest, set `mode: off`',
    });
  const problems = accessProblems(inventory, current, service, locate);
  if (problems.length > 0) throw new InputError(problems.join('; '));
  return inventory;
}

/** Rejects with BlockedError if the commit changes a file that was edited in another way. */
async function mergedEdits(
  git: Git,
  changed: readonly string[],
  tracked: ReadonlySet<string>,
): Promise<string[]> {
  const [staged, unstaged] = [await changedPaths(git, '--cached'), await changedPaths(git)];
  const local = (path: string): Buffer | null => contentOf(join(git.clone, path));
  const edited = changed.filter(
    (path) =>
      staged.includes(path) || unstaged.includes(path) || (!tracked.has(path) && local(path) !== null),
  );
  const conflicts = edited.filter(
    (path) =>
      (staged.includes(path) && unstaged.includes(path)) ||
      !isDeepStrictEqual(local(path), contentOf(join(incomingDir(git.clone), path))),
  );
  if (conflicts.length === 0) return edited;
  throw new BlockedError(`it conflicts with local edits of ${listed(conflicts)}`, {
    hint: `merge the same edits by pull request, or set them aside with ${git.advice(`stash push --all -- ${conflicts.map(shellWord).join(' ')}`)}`,
  });
}
