/** Fetches the upstream branch, or names the cause of the failure. */

import { rmSync, statSync } from 'node:fs';
import { readSyncRecord } from '../../../inventory/read/clone.ts';
import { MAX_COMMIT_MIB } from '../../../system/commit-limits.ts';
import type { CommandResult } from '../../../system/sh.ts';
import { EXIT, FailedError } from '../../../util/errors.ts';
import { shellWord } from '../../../util/text.ts';
import { SyncError } from '../decide/messages.ts';
import type { Upstream } from '../observe/history.ts';
import { branchName, causeOf, readBranches } from '../observe/remote.ts';
import type { Git } from '../system/git.ts';
import { partialDownloads } from './leftovers.ts';

const FLAGS = ['--quiet', '--no-tags', '--no-recurse-submodules', '--no-write-fetch-head', '--no-auto-gc'];
const LOCAL_FAILURE =
  /cannot (lock|update)|unable to (write|create|update)|insufficient permission|No space|quota|Read-only file|bad object|is (corrupt|empty)|index file/i;
const TOO_LARGE = 'too-large';

/** Returns the upstream commit. */
export async function fetchUpstream(git: Git, upstream: Upstream): Promise<string> {
  const { ref, remote, remoteRef } = upstream;
  await refuseRepeatedDownload(git, upstream);
  const others = partialDownloads(git.clone);
  const result = await git.contact(remote, 'fetch', ...FLAGS, '--', remote, `+${remoteRef}:${ref}`);
  if (result.failure === null) return git.run('rev-parse', '--verify', `${ref}^{commit}`);
  let bytes = 0;
  for (const path of partialDownloads(git.clone).filter((found) => !others.includes(found))) {
    bytes += statSync(path).size;
    rmSync(path);
  }
  if (bytes >= MAX_COMMIT_MIB * 1024 ** 2) throw tooLargeError(git, upstream, await tipOf(git, upstream));
  if (result.failure.includes("couldn't find remote ref")) throw await missingBranchError(git, upstream);
  throw fetchError(git, upstream, result, bytes > 0);
}

function fetchError(git: Git, { name }: Upstream, result: CommandResult, hasReceived: boolean): Error {
  const failure = result.failure ?? '';
  if (LOCAL_FAILURE.test(failure) && !failure.includes('remote: '))
    return new FailedError(`cannot store ${name} in ${git.clone} (${failure})`, {
      hint: 'check the free space, and that one user owns all files of the clone',
    });
  const { why, fix } =
    result.timedOut && hasReceived
      ? { why: 'the download is too slow', fix: 'check the free space' }
      : causeOf(failure);
  // One key for all causes, since a forge that is being restored passes through several.
  return new SyncError(
    'fetch',
    EXIT.inconclusive,
    `cannot fetch ${name}, because ${why} (${failure})`,
    `${fix}; ${git.advice('fetch')} must succeed for the clone's owner without a prompt`,
  );
}

async function tipOf(git: Git, { remote, remoteRef }: Upstream): Promise<string> {
  return (await readBranches(git, remote)).commits.get(remoteRef) ?? '';
}

/** Writing the same oversized download every minute would wear out the disk. */
async function refuseRepeatedDownload(git: Git, upstream: Upstream): Promise<void> {
  const [cause, tip = ''] = readSyncRecord(git.clone)?.refusal?.key.split(' ') ?? [];
  if (cause !== TOO_LARGE || tip !== (await tipOf(git, upstream))) return;
  if ((await git.attempt('cat-file', '-e', tip)).failure !== null) throw tooLargeError(git, upstream, tip);
}

function tooLargeError(git: Git, { name }: Upstream, tip: string): SyncError {
  return new SyncError(
    `${TOO_LARGE} ${tip}`,
    EXIT.blocked,
    `the download of ${name} is larger than ${MAX_COMMIT_MIB} MiB`,
    `check the free space, then run ${git.advice('fetch')}`,
  );
}

async function missingBranchError(git: Git, upstream: Upstream): Promise<SyncError> {
  const { name, remote, remoteRef } = upstream;
  const { head, commits } = await readBranches(git, remote);
  const next = head ?? (commits.size === 1 ? [...commits.keys()][0] : undefined);
  return new SyncError(
    `no-branch ${next ?? ''}`,
    EXIT.blocked,
    `the branch ${name} no longer exists on the forge`,
    next === undefined
      ? `push it from your working copy, or allow this host to write and run ${git.advice(`push ${shellWord(remote)} ${shellWord(`HEAD:${remoteRef}`)}`)}`
      : followAdvice(git, upstream, next),
  );
}

export function followAdvice(git: Git, { remote }: Upstream, ref: string): string {
  const [from, branch] = [shellWord(remote), shellWord(branchName(ref))];
  const commands = git.advice(
    `remote set-branches ${from} ${branch}`,
    `fetch ${from}`,
    `branch -u ${from}/${branch}`,
  );
  return `to follow ${branchName(ref)} instead, run ${commands}`;
}
