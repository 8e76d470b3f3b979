/** Fetches the job's repository with git and the job's token, so that no action has to be downloaded. */

import { existsSync, mkdirSync, realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { whyCommitIsTooLarge } from '../../lib/system/commit-limits.ts';
import { gitEnvironment } from '../../lib/system/git-environment.ts';
import { sh, type CommandResult, type Sh } from '../../lib/system/sh.ts';
import { FailedError, InputError } from '../../lib/util/errors.ts';
import { refuseIfMain } from '../run-if-main.ts';
import type { Job, PullRequest } from './job.ts';

const GIT_TIMEOUT_MS = 120_000;
/** The empty helper disables the user's own, which might store the token. */
const SETTINGS = [
  'credential.helper=',
  'credential.helper=!echo username=job; echo "password=$GITHUB_TOKEN"; :',
  'user.name=ProxWarden',
  'user.email=proxwarden@users.noreply.github.com',
].flatMap((setting) => ['-c', setting]);

function shellOf(job: Job): Sh {
  const env = {
    ...gitEnvironment(job.env),
    GITHUB_TOKEN: job.variable('GITHUB_TOKEN'),
    GIT_TERMINAL_PROMPT: '0',
  };
  return sh({ env, timeoutMs: GIT_TIMEOUT_MS, signal: job.signal });
}

/** Runs git, and leaves its exit code to the caller. */
export function tryGit(job: Job, dir: string, ...words: string[]): Promise<CommandResult> {
  return shellOf(job)`git -C ${dir} ${SETTINGS} ${words}`;
}

/** Runs git, and returns its output. Throws FailedError. */
export async function git(job: Job, dir: string, ...words: string[]): Promise<string> {
  const { stdout, failure } = await tryGit(job, dir, ...words);
  if (failure !== null) throw new FailedError(`\`git ${words.join(' ')}\` failed: ${failure}`);
  return stdout.trim();
}

export function repositoryUrl({ variable }: Job): string {
  return `${variable('GITHUB_SERVER_URL').replace(/\/$/, '')}/${variable('GITHUB_REPOSITORY')}`;
}

/** Checks out a ref in `dir`, which it returns. The forge's HEAD is its default branch. */
export async function checkOut(job: Job, dir: string, ref = 'HEAD'): Promise<string> {
  mkdirSync(dir, { recursive: true });
  await git(job, dir, 'init', '--quiet');
  await git(job, dir, 'config', 'remote.origin.url', `${repositoryUrl(job)}.git`);
  await git(job, dir, 'fetch', '--quiet', 'origin', ref);
  await git(job, dir, 'checkout', '--quiet', '--force', 'FETCH_HEAD');
  return dir;
}

/**
 * Returns the directory of the inventory as it would be after the merge. Only GitHub provides a merge commit, and the
 * branch alone would seem to revert what its base has gained since. The merge is not committed, so HEAD is the base.
 */
export async function mergedInventory(job: Job, { number, base }: PullRequest): Promise<string> {
  const root = await checkOut(
    job,
    join(job.scratch, 'merge'),
    base?.ref === undefined ? 'HEAD' : `refs/heads/${base.ref}`,
  );
  await git(job, root, 'fetch', '--quiet', 'origin', `refs/pull/${number}/head`);
  const excess = await whyCommitIsTooLarge(shellOf(job), root, 'FETCH_HEAD');
  if (excess !== null)
    throw new InputError(`pull request ${number} was not checked out, because ${excess}`, {
      hint: 'keep large files in another repository',
    });
  const { failure, stdout } = await tryGit(job, root, 'merge', '--no-ff', '--no-commit', 'FETCH_HEAD');
  if (failure !== null)
    throw new InputError(`pull request ${number} cannot be merged: ${stdout.trim() || failure}`, {
      hint: 'merge its base branch into it, and resolve the conflicts',
    });
  const dir = resolve(realpathSync(root), job.inventory);
  // A link could make the job quote the runner's own files in its comment.
  if (existsSync(dir) && realpathSync(dir) !== dir)
    throw new InputError(`${job.inventory} is a symbolic link in pull request ${number}`, {
      hint: 'replace the link with the directory itself',
    });
  return dir;
}

refuseIfMain(import.meta.url);
