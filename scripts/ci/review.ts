/** The two jobs that comment on a pull request. Both read its inventory as text, and execute nothing from it. */

import { join, resolve } from 'node:path';
import { EXIT, InputError, type ExitCode } from '../../lib/util/errors.ts';
import { refuseIfMain } from '../run-if-main.ts';
import { isOwnBranch, postComment } from './forge.ts';
import { codeBlock, report, type Job, type PullRequest } from './job.ts';
import { privilegedProgram, programFor, type Result } from './program.ts';
import { git, mergedInventory, tryGit } from './repository.ts';

/** Validates the inventory, and reports how protection changes. Needs no secret and no cluster. */
export async function inventory(job: Job): Promise<ExitCode> {
  const pull = pullRequestOf(job);
  const dir = job.checkedOut ? resolve(job.cwd, job.inventory) : await mergedInventory(job, pull);
  const base = job.checkedOut ? job.against : 'HEAD';
  const proxwarden = programFor(job, { inventory: dir, state: join(job.scratch, 'state') });
  const changes = async (): Promise<string> => {
    if ((await tryGit(job, dir, 'rev-parse', '--verify', `${base}:./`)).failure !== null)
      return '### New inventory';
    const compared = await proxwarden(['validate', '--against', base, '--markdown']);
    // An invalid base must not block the pull request that fixes it.
    return hasCompared(compared)
      ? compared.stdout
      : `### No comparison with the base branch\n\n${codeBlock(compared.text)}`;
  };

  const validated = await proxwarden(['validate'], { live: true });
  const heading = validated.code === EXIT.ok ? await changes() : '### The inventory is not valid';
  const text = `${heading.trimEnd()}\n\n${codeBlock(validated.text)}`;
  report(job, text);
  if (isOwnBranch(job, pull.head)) await postComment(job, pull.number, { key: 'proxwarden-inventory', text });
  else job.io.out('cannot comment on a pull request from a fork, because its token is read-only');
  return validated.code;
}

/** Reports which guests would no longer recover from a node failure. Contacts only the merged inventory's hosts. */
export async function audit(job: Job): Promise<ExitCode> {
  const proxwarden = await privilegedProgram(job);
  const { number, version } = await proposalOf(job);
  const audited = await proxwarden(['audit', '--with', version, '--markdown']);
  const text = hasCompared(audited)
    ? audited.stdout
    : `### The audit failed\n\n${codeBlock(audited.text.replaceAll(`${version}/`, ''))}`;
  report(job, text);
  await postComment(job, number, { key: 'proxwarden-audit', text });
  return hasCompared(audited) ? EXIT.ok : audited.code;
}

/** A difference (exit code 3) is for the reviewer to judge. */
function hasCompared({ code }: Result): boolean {
  return code === EXIT.ok || code === EXIT.unhealthy;
}

async function proposalOf(job: Job): Promise<{ readonly number: number; readonly version: string }> {
  if (!job.checkedOut) {
    const pull = pullRequestOf(job);
    return { number: pull.number, version: await mergedInventory(job, pull) };
  }
  const number = job.variable('PULL');
  if (!/^\d+$/.test(number)) throw new InputError('PULL is not a pull request number');
  await git(job, job.cwd, 'fetch', '--quiet', '--depth=1', 'origin', `refs/pull/${number}/merge`);
  return { number: Number(number), version: 'FETCH_HEAD' };
}

function pullRequestOf({ event }: Job): PullRequest {
  if (event.pull_request == null) throw new InputError('this job must be triggered by a pull request');
  return event.pull_request;
}

refuseIfMain(import.meta.url);
