/**
 * Opens a pull request that records the home nodes of guests that have moved, or an issue if that is not possible.
 * Closes it once every guest is on its home node. The service's own files are never edited.
 */

import { join, resolve } from 'node:path';
import * as z from 'zod';
import { writeHomeNode } from '../../lib/cli/commands/drift.ts';
import { loadInventory } from '../../lib/inventory/load.ts';
import { EXIT, type ExitCode } from '../../lib/util/errors.ts';
import { refuseIfMain } from '../run-if-main.ts';
import { findDeclined, postIssue, postPullRequest, settle } from './forge.ts';
import { codeBlock, report, type Job } from './job.ts';
import { privilegedProgram } from './program.ts';
import { checkOut, git, tryGit } from './repository.ts';

const BRANCH = 'proxwarden/drift';
const TITLE = 'Guests are not on their home nodes';
const ADVICE = `Merge this change to make the current nodes their home nodes, or close it and move them back with \`proxwarden failback NAME\`. Also check that their \`nodes:\` still list suitable target nodes.
A push from a job triggers no other workflow. To run the checks, close and reopen the pull request.`;

const MovedGuests = z.array(
  z.object({
    container: z.string(),
    current: z.string(),
    at: z.object({ cluster: z.string(), node: z.string() }),
  }),
);

export async function drift(job: Job): Promise<ExitCode> {
  const proxwarden = await privilegedProgram(job);
  // This refreshes the observation. Unhealthy guests are no obstacle, and `drift` refuses an old observation.
  job.io.out((await proxwarden(['check'])).text);
  const found = codeBlock((await proxwarden(['drift'])).text);
  report(job, found);
  const { code, stdout } = await proxwarden(['drift', '--json']);
  if (code === EXIT.ok) await settle(job, BRANCH);
  if (code !== EXIT.unhealthy) return code === EXIT.locked ? EXIT.ok : code;

  const moved = MovedGuests.parse(JSON.parse(stdout));
  const post = { key: BRANCH, title: TITLE, text: found, items: moved.map(({ current }) => current) };
  const declined = await findDeclined(job, post);
  if (declined !== undefined) {
    report(job, `These moves are not proposed again, because #${declined} was closed.`);
    return EXIT.ok;
  }

  const root = job.checkedOut ? job.cwd : await checkOut(job, join(job.scratch, 'drift'));
  const inventory = loadInventory(resolve(root, job.inventory), { env: job.env });
  const written = moved.map((guest) => writeHomeNode(inventory, guest, (line) => report(job, line)));
  if ((await git(job, root, 'diff', '--name-only')) !== '') {
    await pushChanges(job, root);
    await postPullRequest(job, { ...post, text: `${found}\n\n${ADVICE}` });
  } else if (written.includes(false)) await postIssue(job, post);
  else report(job, 'The default branch already has these home nodes, but the service has not synced it yet.');
  return EXIT.ok;
}

/** Leaves a branch with the same content as it is, so that its reviews stay valid. */
async function pushChanges(job: Job, root: string): Promise<void> {
  await git(job, root, 'commit', '--quiet', '-am', 'Record the new home nodes after a failover');
  const exists = (await tryGit(job, root, 'fetch', '--quiet', 'origin', BRANCH)).failure === null;
  if (!exists || (await git(job, root, 'diff', '--name-only', 'FETCH_HEAD', 'HEAD')) !== '')
    await git(job, root, 'push', '--quiet', '--force', 'origin', `HEAD:refs/heads/${BRANCH}`);
}

refuseIfMain(import.meta.url);
