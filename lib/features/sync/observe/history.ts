/** Reads how a clone relates to its upstream branch. */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { findClone, readSyncRecord } from '../../../inventory/read/clone.ts';
import { shortCommit } from '../../../model/inventory/checkout.ts';
import { EXIT, InputError } from '../../../util/errors.ts';
import { shellWord } from '../../../util/text.ts';
import { SyncError } from '../decide/messages.ts';
import type { Git } from '../system/git.ts';

export interface Upstream {
  /** As in `origin/main`. */
  readonly name: string;
  readonly ref: string;
  readonly remote: string;
  readonly remoteRef: string;
}

/** By the file in `.git` that marks it: a command that stopped at a conflict. */
const UNFINISHED = {
  'rebase-merge': 'rebase',
  'rebase-apply': 'rebase',
  MERGE_HEAD: 'merge',
  CHERRY_PICK_HEAD: 'cherry-pick',
  REVERT_HEAD: 'revert',
};

/** The top directory of the clone that contains `dir`. Throws InputError. */
export function requireClone(dir: string): string {
  const clone = findClone(dir);
  if (clone !== null) return clone;
  throw new InputError(`the inventory ${dir} is not in an ordinary git clone`, {
    hint: 'run `proxwarden init --git URL`, or specify another inventory with --inventory',
  });
}

/** Rejects with exit code 2 if the current branch has none, or git is not installed. */
export async function readUpstream(git: Git): Promise<Upstream> {
  if ((await git.attempt('--version')).failure !== null)
    throw new InputError('git is not installed', { hint: 'run `apt install git`' });
  const { uid } = statSync(join(git.clone, '.git'));
  // git decides, since the owner may have set safe.directory.
  if (statSync(git.clone).uid !== uid && (await git.attempt('rev-parse')).failure !== null)
    throw new InputError(`git refuses ${git.clone}, because it has another owner than its .git`, {
      hint: `run \`chown ${uid} ${shellWord(git.clone)}\` as root`,
    });
  for (const [file, command] of Object.entries(UNFINISHED))
    if (existsSync(join(git.clone, '.git', file)))
      throw new SyncError(
        'unfinished',
        EXIT.blocked,
        `a git ${command} is unfinished in ${git.clone}`,
        `finish it, or run ${git.advice(`${command} --abort`)}`,
      );
  const branch = await git.run('branch', '--show-current');
  if (branch === '') throw await noUpstreamError(git, branch);
  const format = '--format=%(upstream:short)%00%(upstream)%00%(upstream:remotename)%00%(upstream:remoteref)';
  const [name, ref, remote, remoteRef] = await git.list('for-each-ref', format, `refs/heads/${branch}`);
  if (name === undefined || ref === undefined || remote === undefined || remoteRef === undefined)
    throw await noUpstreamError(git, branch);
  return { name, ref, remote, remoteRef };
}

/** The local branch that has an upstream branch. This works in a damaged clone too. */
async function followedBranch(git: Git): Promise<string | undefined> {
  const { stdout } = await git.attempt(
    'config',
    '--file=.git/config',
    '--get-regexp',
    String.raw`^branch\..*\.merge$`,
  );
  return /^branch\.(\S+)\.merge /.exec(stdout)?.[1];
}

async function noUpstreamError(git: Git, branch: string): Promise<SyncError> {
  const what =
    branch === ''
      ? `${git.clone} is not on a branch`
      : `the branch ${branch} of ${git.clone} has no upstream branch`;
  const error = (hint: string): SyncError => new SyncError(`no-upstream ${branch}`, EXIT.usage, what, hint);
  const followed = await followedBranch(git);
  if (branch === '' || (followed ?? branch) !== branch) {
    const keep = branch === '' ? [keepCommand(await git.run('rev-parse', 'HEAD'))] : [];
    return error(`run ${git.advice(...keep, `switch ${shellWord(followed ?? 'main')}`)}`);
  }
  const [remote] = (
    await git.run('for-each-ref', '--format=%(refname:short)', `refs/remotes/*/${branch}`)
  ).split('\n');
  return error(
    remote === undefined || remote === ''
      ? 'run `proxwarden init --git URL` with the URL of the repository'
      : `run ${git.advice(`branch -u ${shellWord(remote)}`)}`,
  );
}

/** The arguments that keep a commit in a branch, before HEAD leaves it. */
export function keepCommand(commit: string): string {
  return `branch -f saved-${shortCommit(commit)} ${shortCommit(commit)}`;
}

/** Null: git's own files are intact. A power cut can leave any of them empty. The advice changes no file of the work tree. */
export async function damageError(git: Git): Promise<SyncError | null> {
  const branch = await followedBranch(git);
  if (branch === undefined) return null;
  const { failure, timedOut } = await git.attempt('fsck', '--no-dangling', '--no-progress');
  if (failure === null || timedOut || /Permission denied|dubious ownership/.test(failure)) return null;
  const commands = [
    `init -q -b ${shellWord(branch)} .repair`,
    `cd ${shellWord(git.clone)}`,
    'cp -a .git/config .git/info .repair/.git',
    'git -C .repair fetch -q',
    `git -C .repair reset -q ${readSyncRecord(git.clone)?.commit ?? 'FETCH_HEAD'}`,
    'mv .git .repair/.git/damaged',
    'mv .repair/.git .',
    'rmdir .repair',
  ];
  return new SyncError(
    'damaged',
    EXIT.failed,
    `git's data in ${git.clone} is damaged (${failure})`,
    `to download it again and keep your files, run ${git.advice(commands.join(' && '))}`,
  );
}

/** The newest commit of HEAD that has ever been in the upstream branch. Later ones are local commits. */
export async function readBase(git: Git, { ref }: Upstream): Promise<string> {
  // Only the reflog knows the commits that a forced push has removed.
  const fork = (await git.attempt('merge-base', '--fork-point', ref, 'HEAD')).stdout.trim();
  if (fork !== '' && !(await isAncestor(git, fork, ref))) return fork;
  return (await git.attempt('merge-base', ref, 'HEAD')).stdout.trim() || git.run('rev-parse', 'HEAD');
}

export async function isAncestor(git: Git, older: string, newer: string): Promise<boolean> {
  return (await git.run('rev-list', '--max-count=1', `${newer}..${older}`, '--')) === '';
}

/** A rebase could stop at a conflict, and leave its markers in the inventory. So the advice changes no file. */
export async function assertNoLocalCommits(git: Git, { name }: Upstream, base: string): Promise<void> {
  const head = await git.run('rev-parse', 'HEAD');
  if (head !== base)
    throw new SyncError(
      'local-commits',
      EXIT.blocked,
      `${git.clone} has commits that are not in ${name}`,
      `to keep them as local edits, run ${git.advice(keepCommand(head), `reset -q ${shortCommit(base)}`)}`,
    );
}

/** The files of a commit, relative to the clone. */
export async function filesOf(git: Git, commit: string): Promise<Set<string>> {
  return new Set(await git.list('ls-tree', '-rz', '--name-only', commit));
}

/** The paths that differ, by the arguments of `git diff`. */
export function changedPaths(git: Git, ...args: string[]): Promise<string[]> {
  return git.list('diff', '-z', '--name-only', '--no-renames', '--ignore-submodules', ...args, '--');
}
