/** Reads how a clone relates to its upstream branch. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { findClone } from '../../../inventory/read/clone.ts';
import { BlockedError, InputError } from '../../../util/errors.ts';
import { shellWord } from '../../../util/text.ts';
import type { Git } from '../system/git.ts';

export interface Upstream {
  /** As in `origin/main`. */
  readonly name: string;
  readonly ref: string;
  readonly remote: string;
  readonly remoteRef: string;
}

/** The top directory of the clone that contains `dir`. Throws InputError. */
export function requireClone(dir: string): string {
  const clone = findClone(dir);
  if (clone !== null) return clone;
  throw new InputError(`the inventory ${dir} is not in an ordinary git clone`, {
    hint: 'put it into one (see docs/sync.md), or specify another inventory with --inventory',
  });
}

/** Rejects with InputError if the current branch has none, or git is not installed. */
export async function readUpstream(git: Git): Promise<Upstream> {
  if ((await git.attempt('--version')).failure !== null)
    throw new InputError('git is not installed', { hint: 'run `apt install git`' });
  const { uid } = statSync(join(git.clone, '.git'));
  // git decides, since the owner may have set safe.directory.
  if (statSync(git.clone).uid !== uid && (await git.attempt('rev-parse')).failure !== null)
    throw new InputError(`git refuses ${git.clone}, because it has another owner than its .git`, {
      hint: `run \`chown ${uid} ${shellWord(git.clone)}\` as root`,
    });
  const branch = await git.run('branch', '--show-current');
  if (branch === '')
    throw new InputError(`${git.clone} is not on a branch`, {
      hint: `switch to the branch to follow, for example with ${git.advice('switch main')}`,
    });
  const format = '--format=%(upstream:short)%00%(upstream)%00%(upstream:remotename)%00%(upstream:remoteref)';
  const [name, ref, remote, remoteRef] = await git.list('for-each-ref', format, `refs/heads/${branch}`);
  if (name === undefined || ref === undefined || remote === undefined || remoteRef === undefined)
    throw new InputError(`the branch ${branch} of ${git.clone} has no upstream branch`, {
      hint: `commit the inventory, then run ${git.advice('push -u origin HEAD')}`,
    });
  return { name, ref, remote, remoteRef };
}

/** The newest commit of HEAD that has ever been in the upstream branch. Later ones are local commits. */
export async function readBase(git: Git, { ref }: Upstream): Promise<string> {
  // Only the reflog knows the commits that a forced push has removed.
  const fork = (await git.attempt('merge-base', '--fork-point', ref, 'HEAD')).stdout.trim();
  if (fork !== '' && !(await isAncestor(git, fork, ref))) return fork;
  return (await git.attempt('merge-base', ref, 'HEAD')).stdout.trim() || git.run('rev-parse', 'HEAD');
}

async function isAncestor(git: Git, older: string, newer: string): Promise<boolean> {
  return (await git.run('rev-list', '--max-count=1', `${newer}..${older}`, '--')) === '';
}

/** Rejects with BlockedError. */
export async function assertFastForward(
  git: Git,
  { name }: Upstream,
  base: string,
  commit: string,
): Promise<void> {
  if (!(await isAncestor(git, base, commit)))
    throw new BlockedError(`the history of ${name} was rewritten`, {
      hint: `review it; to accept it, run ${git.advice(`reset --keep ${name}`)}, then \`proxwarden validate\``,
    });
  if (!(await isAncestor(git, 'HEAD', commit)))
    throw new BlockedError(`${git.clone} has commits that are not in ${name}`, {
      hint: `run ${git.advice('pull --rebase --autostash')}, then push them`,
    });
}

/** The files of a commit, relative to the clone. */
export async function filesOf(git: Git, commit: string): Promise<Set<string>> {
  return new Set(await git.list('ls-tree', '-rz', '--name-only', commit));
}

/** The paths that differ, by the arguments of `git diff`. */
export function changedPaths(git: Git, ...args: string[]): Promise<string[]> {
  return git.list('diff', '-z', '--name-only', '--no-renames', '--ignore-submodules', ...args, '--');
}
